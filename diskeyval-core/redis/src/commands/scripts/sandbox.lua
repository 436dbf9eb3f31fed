-- What a script sees. Returns its globals, and the function that runs it.
--
-- Lua counts no steps inside its own library. So each function that could take long with little
-- memory is replaced or guarded.

local native = ...
local charge, caught, find = native.charge, native.caught, native.find
local next_matches, replace = native.next_matches, native.replace
local concat, insert, remove, sort = table.concat, table.insert, table.remove, table.sort
local rep, sub, floor = string.rep, string.sub, math.floor

-- Errors. `caught` fails again once the script has exceeded a limit.

local function checked(ok, ...)
  if ok then return ok, ... end
  local why = caught((...))
  return ok, type(why) == 'table' and rawget(why, 'err') or why
end

local function try(...) return checked(pcall(...)) end

-- The handler runs after the call: within it, no steps would be counted.
local function try_with(body, handler)
  local function handled(ok, ...)
    if ok then return ok, ... end
    return ok, (handler(...))
  end
  return handled(try(body))
end

-- Strings.

string.find, string.match, string.dump, string.gfind = find, native.match, nil, nil

local function gathered(from, width, ...) return from, width, { ... } end

-- Returns a function that returns the next match: its first and last position and its captures,
-- without the first `skipped` of these.
local function matches(text, pattern, may_anchor, skipped)
  local from, width, found, at = 0, 0, {}, 1
  return function()
    at = at + width
    if not found[at] then
      if not from then return end
      at, from, width, found = 1, gathered(next_matches(text, pattern, from, may_anchor))
      if not found[at] then return end
    end
    return unpack(found, at + skipped, at + width - 1)
  end
end

function string.gmatch(text, pattern) return matches(sub(text, 1), sub(pattern, 1), false, 2) end

function string.gsub(text, pattern, by, most)
  most = most and floor(math.min(math.max(most, 0), 2 ^ 30)) or 2 ^ 30
  -- Lua does not read the pattern then, so even a malformed one passes.
  if most == 0 then return sub(text, 1), 0 end
  local kind = type(by)
  if kind ~= 'function' and kind ~= 'table' then return replace(text, pattern, by, most) end
  text = sub(text, 1)
  local next_match, parts, copied, count = matches(text, pattern, true, 0), {}, 0, 0
  local function add(first, last, ...)
    if not first then return false end
    local new
    if kind == 'table' then new = by[...] else new = by(...) end
    if new then parts[#parts + 1], copied = sub(text, copied + 1, first - 1) .. new, last end
    return true
  end
  while count < most and add(next_match()) do count = count + 1 end
  return concat(parts) .. sub(text, copied + 1), count
end

-- Checks a number that the library would cut to 32 bits.
local function small(number)
  number = tonumber(number)
  if not (number and math.abs(number) < 2 ^ 30) then
    error('a number within 30 bits is expected', 3)
  end
  return number
end

function string.rep(text, count)
  charge(floor(math.max(small(count), 0) / 16))
  return rep(text, count)
end

getmetatable('').__metatable = false

-- Tables.

local function moves(list, place) charge(floor(math.abs(small(#list) - small(place)))) end

function table.insert(list, ...)
  if select('#', ...) > 1 then moves(list, ...) end
  return insert(list, ...)
end

function table.remove(list, place)
  if place then moves(list, place) end
  return remove(list, place)
end

function table.sort(list, less)
  small(#list)
  sort(list, function(one, other)
    if less then return less(one, other) end
    return one < other
  end)
end

table.foreach, table.foreachi, table.setn = nil, nil, nil

-- `unpack` has room for 8000 values, with its arguments.
local function spread(list, first, last)
  small(first or 1)
  small(last or #list)
  if first or last then return unpack(list, first, last) end
  return unpack(list)
end

-- Random numbers, which scripts do not share.

local draw = native.draw
math.randomseed = native.seed

function math.random(low, high)
  local fraction = draw()
  if not low then return fraction end
  if not high then low, high = 1, low end
  low, high = math.modf(low), (math.modf(high))
  if low > high then error("bad argument to 'random' (interval is empty)", 2) end
  return floor(fraction * (high - low + 1)) + low
end

-- Commands.

local command, protocol
local major, minor, patch = native.version:match('(%d+)%.(%d+)%.(%d+)')
local redis = {
  sha1hex = native.sha1hex, LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REDIS_VERSION = native.version, REDIS_VERSION_NUM = major * 65536 + minor * 256 + patch,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
}

redis.SERVER_NAME, redis.SERVER_VERSION = 'diskeyval', redis.REDIS_VERSION
redis.SERVER_VERSION_NUM = redis.REDIS_VERSION_NUM

local function raised(reply)
  if type(reply) == 'table' and reply.err then error(reply) end
  return reply
end

function redis.pcall(...) return command(protocol, ...) end

function redis.call(...) return raised(command(protocol, ...)) end

function redis.acl_check_cmd(...) return raised(command(nil, ...)) == 1 end

function redis.setresp(version)
  version = tonumber(version)
  if version ~= 2 and version ~= 3 then error({ err = 'ERR RESP version must be 2 or 3.' }) end
  protocol = version
end

function redis.status_reply(text)
  if type(text) ~= 'string' then return { err = 'ERR wrong number or type of arguments' } end
  return { ok = text }
end

function redis.error_reply(text)
  if type(text) ~= 'string' then return { err = 'ERR wrong number or type of arguments' } end
  text = text:match('^%-?(.*)')
  return { err = find(text, ' ', 1, true) and text or 'ERR ' .. text }
end

function redis.log(level, ...)
  local given, words = { ... }, {}
  for place = 1, select('#', ...) do
    local kind = type(given[place])
    if kind == 'string' or kind == 'number' then words[#words + 1] = given[place] end
  end
  native.log(level, concat(words, ' '))
end

-- Only changes are ever replicated, and all of them are.

function redis.replicate_commands() return true end

function redis.set_repl(flags)
  if flags ~= redis.REPL_ALL then
    error({ err = 'ERR every change is replicated: redis.set_repl takes only redis.REPL_ALL' })
  end
end

-- There is no debugger.
function redis.breakpoint() return false end
function redis.debug() end

-- Globals. A library is no table, so not even `rawset` can change it.

local function refuse() error('Attempt to modify a readonly table', 2) end

local function frozen(fields)
  local proxy = newproxy(true)
  local meta = getmetatable(proxy)
  meta.__index, meta.__newindex, meta.__metatable = fields, refuse, false
  return proxy
end

local visible = {
  assert = assert, error = error, getmetatable = getmetatable, ipairs = ipairs, next = next,
  pairs = pairs, pcall = try, rawequal = rawequal, rawget = rawget, rawset = rawset,
  select = select, setmetatable = setmetatable, tonumber = tonumber,
  tostring = tostring, type = type, unpack = spread, xpcall = try_with, _VERSION = _VERSION,
  math = frozen(math), redis = frozen(redis), string = frozen(string), table = frozen(table),
  bit = frozen(native.bit),
  cjson = frozen({
    encode = native.encode, decode = native.decode, null = native.null,
    encode_keep_buffer = function() end,
  }),
}
-- Scripts for Valkey use this name.
visible.server = visible.redis
visible._G = frozen(visible)
setmetatable(visible, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. name .. "'", 2)
  end,
})

-- Returns the version of the protocol and the result, or else nil and the error.
local function run(script, call, keys, arguments)
  command, protocol, visible.KEYS, visible.ARGV = call, 2, keys, arguments
  local ok, result = pcall(script)
  if ok then return protocol, result end
  result = caught(result)
  local message = type(result) == 'table' and rawget(result, 'err') or 'ERR ' .. tostring(result)
  return nil, sub(message, 1, 1000)
end

return setmetatable({}, { __index = visible, __newindex = refuse }), run
