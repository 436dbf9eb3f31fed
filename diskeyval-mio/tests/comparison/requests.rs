//! Draws commands, transactions and scripts.

use diskeyval_sim::choice::Choices;

use crate::connection::{Request, request};

/// A word that begins with `$` is drawn, and one that ends with `?` can be left out.
const DETERMINED: &[&str] = &[
    "GET $key",
    "SET $key $value",
    "SET $key $number",
    "SET $key $value $exists? GET? KEEPTTL?",
    "SET $key $value $exists? GET? EX $seconds",
    "SET $key $value PX $millis",
    "SET $key $value EX $invalid",
    "SETNX $key $value",
    "SETEX $key $seconds $value",
    "PSETEX $key $millis $value",
    "GETSET $key $value",
    "GETDEL $key",
    "GETEX $key PERSIST?",
    "GETEX $key EX $seconds",
    "MGET $key $key $key?",
    "MSET $key $value $key $value?",
    "MSETNX $key $value $key $value",
    "APPEND $key $value",
    "STRLEN $key",
    "GETRANGE $key $place $place",
    "SETRANGE $key $place $value",
    "INCR $key",
    "DECR $key",
    "INCRBY $key $number",
    "DECRBY $key $number",
    "INCRBYFLOAT $key $float",
    "HSET $key $field $value",
    "HSET $key $field $number $field $value?",
    "HMSET $key $field $value",
    "HSETNX $key $field $value",
    "HGET $key $field",
    "HMGET $key $field $field",
    "HDEL $key $field $field?",
    "HEXISTS $key $field",
    "HLEN $key",
    "HINCRBY $key $field $number",
    "HINCRBYFLOAT $key $field $float",
    "DEL $key $key?",
    "UNLINK $key",
    "EXISTS $key $key?",
    "TOUCH $key",
    "TYPE $key",
    "RENAME $key $key",
    "RENAMENX $key $key",
    "COPY $key $key REPLACE?",
    "COPY $key $key DB $database REPLACE?",
    "EXPIRE $key $seconds $compare?",
    "PEXPIRE $key $millis $compare?",
    "EXPIRE $key $invalid",
    "EXPIREAT $key 1",
    "PERSIST $key",
    "PUBLISH news $value",
];

/// Their replies are normalized, or they concern the connection. Scripts do not call them.
const OTHERS: &[&str] = &[
    "TTL $key",
    "PTTL $key",
    "HGETALL $key",
    "HKEYS $key",
    "HVALS $key",
    "HSCAN $key 0 COUNT 100",
    "KEYS $pattern",
    "SCAN 0 COUNT 100 MATCH $pattern",
    "SCAN 0 COUNT 100 TYPE hash",
    "DBSIZE",
    "SELECT $database",
    "PING $value?",
    "ECHO $value",
    "GET $key $key?",
];

/// `call` carries out a part of the arguments, and adds the reply to `r`. Redis does not define
/// what a script returns for 2^63.
const PRELUDE: &str = "local r = {} local function call(first, last) local reply = \
                       redis.pcall(unpack(ARGV, first, last)) r[#r + 1] = reply ~= 2^63 and reply \
                       or false end ";

/// What scripts return. `r` has the replies of their commands.
const RESULTS: &[&str] = &[
    "r",
    "r[1]",
    "{type(r[1]), type(r[#r])}",
    "cjson.encode(type(r[1]) == 'table' and r[1].err or r[1])",
    "{1.9, -1.9, true, false, 'x', nil, 2}",
    "{double = #r / 4}",
    "{map = {first = r[1]}}",
    "{set = {member = true}}",
    "redis.status_reply('FINE')",
    "redis.error_reply('MINE not so')",
    "{bit.band(#r, 3), bit.tohex(bit.lshift(#r, 30)), bit.bxor(-1, #r)}",
    "cjson.encode({9007199254740992, 0.5, 'a\\0/\\255'})",
    "cjson.decode('[1e2, \"\\\\u00e9\", 3.5]')",
    "string.format('%5d %s %q', #r, 1e15, 'a')",
    "redis.sha1hex(#r)",
];

pub(crate) struct Requests {
    choices: Choices<'static>,
    /// The thousands of seconds that keys were given to live. None comes twice, so `GT` and `LT`
    /// never compare milliseconds.
    lives: Vec<u64>,
}

impl Requests {
    pub(crate) fn new(seed: u64) -> Requests {
        Requests { choices: Choices::from_seed(seed), lives: Vec::new() }
    }

    /// Returns the next requests, each with its client.
    pub(crate) fn draw(&mut self) -> Vec<(usize, Request)> {
        let client = self.choices.place(2);
        if !self.choices.chance(1, 5) {
            return vec![(client, self.command_or_script())];
        }
        let mut steps = Vec::new();
        if self.choices.chance(2, 3) {
            let watch = self.fill("WATCH $key $key?");
            steps.push((client, watch.clone()));
            // The key may come and go.
            if self.choices.chance(1, 4) {
                steps.push((1 - client, vec![b"SET".into(), watch[1].clone(), b"1".into()]));
                steps.push((1 - client, vec![b"DEL".into(), watch[1].clone()]));
            }
            for _ in 0..self.choices.below(3) {
                steps.push((self.choices.place(2), self.command_or_script()));
            }
        }
        steps.push((client, request(&["MULTI"])));
        for _ in 0..self.choices.below(5) {
            let sender = if self.choices.chance(1, 5) { 1 - client } else { client };
            steps.push((sender, self.command_or_script()));
        }
        steps.push((
            client,
            request(&[if self.choices.chance(1, 10) { "DISCARD" } else { "EXEC" }]),
        ));
        steps
    }

    fn command_or_script(&mut self) -> Request {
        match self.choices.below(10) {
            0 => self.script(),
            1 | 2 => self.one_of(OTHERS),
            _ => self.one_of(DETERMINED),
        }
    }

    fn script(&mut self) -> Request {
        let mut text =
            (*self.choices.pick(&["", "redis.setresp(3) ", "#!lua\n"])).to_owned() + PRELUDE;
        let mut arguments = Vec::new();
        for _ in 0..self.choices.between(1, 3) {
            let first = arguments.len() + 1;
            arguments.extend(self.one_of(DETERMINED));
            text += &format!("call({first}, {}) ", arguments.len());
        }
        text += &format!("return {}", self.choices.pick(RESULTS));
        [request(&["EVAL", &text, "0"]), arguments].concat()
    }

    fn one_of(&mut self, patterns: &[&str]) -> Request {
        let pattern = *self.choices.pick(patterns);
        self.fill(pattern)
    }

    fn fill(&mut self, pattern: &str) -> Request {
        let mut words = Vec::new();
        for word in pattern.split(' ') {
            if !word.ends_with('?') || self.choices.chance(1, 2) {
                words.push(self.word(word.trim_end_matches('?')));
            }
        }
        words
    }

    fn word(&mut self, name: &str) -> Vec<u8> {
        let among: &[&[u8]] = match name {
            "$key" => &[b"a", b"b", b"c", b"d\xff"],
            "$field" => &[b"f", b"g", b"", b"\0"],
            "$value" => &[b"", b"1", b"x", b" 1", b"01", b"1.5", b"\xff\0\r\n", &[b'v'; 700]],
            "$number" => {
                &[b"0", b"1", b"-7", b"12", b"9223372036854775807", b"-9223372036854775808", b"one"]
            }
            "$float" => &[b"0", b"0.5", b"-2.25", b"1e3", b"inf", b"one"],
            "$place" => &[b"0", b"1", b"3", b"-1", b"-4", b"650", b"900"],
            "$exists" => &[b"NX", b"XX"],
            "$compare" => &[b"NX", b"XX", b"GT", b"LT"],
            "$invalid" => &[b"0", b"-1", b"soon", b"9223372036854775807"],
            "$database" => &[b"0", b"0", b"1", b"16"],
            "$pattern" => &[b"*", b"[ab]", b"?", b"d*", b"[^a]"],
            "$seconds" => return format!("{}000", self.life()).into(),
            "$millis" => return format!("{}000000", self.life()).into(),
            literal => return literal.into(),
        };
        self.choices.pick(among).to_vec()
    }

    fn life(&mut self) -> u64 {
        let life = std::iter::repeat_with(|| self.choices.between(1, 100_000))
            .find(|life| !self.lives.contains(life))
            .expect("there is no end");
        self.lives.push(life);
        life
    }
}
