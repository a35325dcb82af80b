-- Returns the name, the type and the rows of each key in all databases.

local function escaped(bytes)
  return (bytes:gsub('[^ -~]', function(byte) return ('\\x%02x'):format(byte:byte()) end))
end

-- Makes a row of each `width` values.
local function rows(values, width)
  local all = {}
  for first = 1, #values, width do
    all[#all + 1] = { escaped(table.concat(values, '=', first, first + width - 1)) }
  end
  return all
end

local read = {
  string = function(key) return rows({ redis.call('GET', key) }, 1) end,
  list = function(key) return rows(redis.call('LRANGE', key, 0, -1), 1) end,
  set = function(key) return rows(redis.call('SMEMBERS', key), 1) end,
  hash = function(key) return rows(redis.call('HGETALL', key), 2) end,
  zset = function(key) return rows(redis.call('ZRANGE', key, 0, -1, 'WITHSCORES'), 2) end,
  stream = function(key)
    local entries = redis.call('XRANGE', key, '-', '+')
    for n, entry in ipairs(entries) do entries[n] = table.concat(entry[2], ' ') end
    return rows(entries, 1)
  end,
}

local all = {}
for database in redis.call('INFO', 'keyspace'):gmatch('db(%d+):') do
  redis.call('SELECT', database)
  for _, key in ipairs(redis.call('KEYS', '*')) do
    local kind = redis.call('TYPE', key).ok
    all[#all + 1] = { escaped(key), kind, read[kind] and read[kind](key) or rows({ redis.call('DUMP', key) }, 1) }
    -- A rotation keeps all elements. The longer name lets a finding show a changed element first.
    if kind == 'list' then
      all[#all + 1] = { escaped(key) .. '[0]', 'head', rows({ redis.call('LINDEX', key, 0) }, 1) }
    end
  end
end
return all
