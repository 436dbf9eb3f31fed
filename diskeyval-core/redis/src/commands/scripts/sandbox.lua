-- What a script sees. Returns its globals, and the function that runs it.
--
-- Lua counts no steps inside its own library. So each function that could take long with little memory is replaced or guarded.

local native = ...
local charge, caught, find = native.charge, native.caught, native.find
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

local function captures(text, first, last, ...)
  if not first then return nil end
  if select('#', ...) == 0 then return sub(text, first, last) end
  return ...
end

string.find, string.dump, string.gfind = find, nil, nil

function string.match(text, pattern, from) return captures(text, find(text, pattern, from)) end

function string.gmatch(text, pattern)
  text = sub(text, 1)
  if sub(pattern, 1, 1) == '^' then pattern = '%' .. pattern end
  local from = 1
  local function found(first, last, ...)
    from = first and math.max(first, last) + 1 or #text + 2
    return captures(text, first, last, ...)
  end
  return function()
    if from <= #text + 1 then return found(find(text, pattern, from)) end
  end
end

-- Replaces `%0` to `%9` in a template.
local function expand(template, whole, found)
  local parts, from = {}, 1
  while true do
    local at = find(template, '%', from, true)
    parts[#parts + 1] = sub(template, from, (at or 0) - 1)
    if not at then return concat(parts) end
    local sign = sub(template, at + 1, at + 1)
    local number = tonumber(sign)
    parts[#parts + 1] = not number and sign or number == 0 and whole or found[number] or error('invalid capture index', 0)
    from = at + 2
  end
end

function string.gsub(text, pattern, by, most)
  text = sub(text, 1)
  most = math.min(most or math.huge, sub(pattern, 1, 1) == '^' and 1 or math.huge)
  local parts, copied, from, count = {}, 0, 1, 0
  while count < most and from <= #text + 1 do
    local match = { find(text, pattern, from) }
    local first, last = match[1], match[2]
    if not first then break end
    local whole, found, new = sub(text, first, last), { captures(text, unpack(match)) }
    if type(by) == 'function' then
      new = by(unpack(found))
    elseif type(by) == 'table' then
      new = by[found[1]]
    else
      new = expand(by, whole, found)
    end
    parts[#parts + 1] = sub(text, copied + 1, first - 1) .. (new or whole)
    copied, from, count = last, math.max(first, last) + 1, count + 1
  end
  return concat(parts) .. sub(text, copied + 1), count
end

-- Checks a number that the library would cut to 32 bits.
local function small(number)
  number = tonumber(number)
  if not (number and math.abs(number) < 2 ^ 30) then error('a number within 30 bits is expected', 3) end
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
  if flags ~= redis.REPL_ALL then error({ err = 'ERR every change is replicated: redis.set_repl takes only redis.REPL_ALL' }) end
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
  assert = assert, error = error, getmetatable = getmetatable, ipairs = ipairs, next = next, pairs = pairs, pcall = try,
  rawequal = rawequal, rawget = rawget, rawset = rawset, select = select, setmetatable = setmetatable, tonumber = tonumber,
  tostring = tostring, type = type, unpack = spread, xpcall = try_with, _VERSION = _VERSION,
  math = frozen(math), redis = frozen(redis), string = frozen(string), table = frozen(table),
  bit = frozen(native.bit),
  cjson = frozen({ encode = native.encode, decode = native.decode, null = native.null, encode_keep_buffer = function() end }),
}
visible._G = frozen(visible)
setmetatable(visible, {
  __index = function(_, name) error("Script attempted to access nonexistent global variable '" .. name .. "'", 2) end,
})

-- Returns the version of the protocol and the result, or else nil and the error.
local function run(script, call, keys, arguments)
  command, protocol, visible.KEYS, visible.ARGV = call, 2, keys, arguments
  local ok, result = pcall(script)
  if ok then return protocol, result end
  result = caught(result)
  return nil, sub(type(result) == 'table' and rawget(result, 'err') or 'ERR ' .. tostring(result), 1, 1000)
end

return setmetatable({}, { __index = visible, __newindex = refuse }), run
