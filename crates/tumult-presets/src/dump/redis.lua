-- Returns the name, the type and the rows of each key in all databases, with its database and whether it expires.

-- The reply must be text.
local function escaped(bytes)
  return (bytes:gsub('[^ -$&-~]', function(byte) return ('%%%02x'):format(byte:byte()) end))
end

-- Makes a column of each `width` values.
local function columns(values, width)
  local all = {}
  for first = 1, #values, width do
    all[#all + 1] = escaped(table.concat(values, '=', first, first + width - 1))
  end
  return all
end

-- Makes a row of each `width` values.
local function rows(values, width)
  local all = columns(values, width)
  for n, column in ipairs(all) do all[n] = { column } end
  return all
end

local read = {
  string = function(key)
    local value = redis.call('GET', key)
    -- A HyperLogLog caches its count in its header whenever it is read.
    if value:sub(1, 4) == 'HYLL' and value:sub(6, 8) == '\0\0\0' then value = value:sub(1, 8) .. value:sub(17) end
    return rows({ value }, 1)
  end,
  list = function(key) return rows(redis.call('LRANGE', key, 0, -1), 1) end,
  set = function(key) return rows(redis.call('SMEMBERS', key), 1) end,
  hash = function(key) return rows(redis.call('HGETALL', key), 2) end,
  zset = function(key) return rows(redis.call('ZRANGE', key, 0, -1, 'WITHSCORES'), 2) end,
  stream = function(key)
    local entries = redis.call('XRANGE', key, '-', '+')
    for n, entry in ipairs(entries) do entries[n] = columns(entry[2], 2) end
    return entries
  end,
}

-- Makes a row of each consumer group, with the numbers of its unacknowledged and its unread entries.
local function groups(key)
  local all = redis.call('XINFO', 'GROUPS', key)
  for n, group in ipairs(all) do
    local name, pending, last = group[2], group[6], group[8]
    local rest = redis.call('XRANGE', key, last, '+')
    local unread = rest[1] and rest[1][1] == last and #rest - 1 or #rest
    all[n] = columns({ 'group', name, 'pending', pending, 'unread', unread }, 2)
  end
  return all
end

local all = {}
for database in redis.call('INFO', 'keyspace'):gmatch('db(%d+):') do
  redis.call('SELECT', database)
  for _, key in ipairs(redis.call('KEYS', '*')) do
    local function add(suffix, kind, content)
      all[#all + 1] = { escaped(key) .. suffix, kind, content, tonumber(database), redis.call('PTTL', key) >= 0 and 1 or 0 }
    end
    local kind = redis.call('TYPE', key).ok
    add('', kind, read[kind] and read[kind](key) or rows({ redis.call('DUMP', key) }, 1))
    -- A rotation keeps all elements. The longer name lets a finding show a changed element first.
    if kind == 'list' then add('[0]', 'head', rows({ redis.call('LINDEX', key, 0) }, 1)) end
    if kind == 'stream' then add('[groups]', 'groups', groups(key)) end
  end
end
return all
