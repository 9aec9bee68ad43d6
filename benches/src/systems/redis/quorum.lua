-- Runs a batch of commands, each at most once, and returns one character per command.
--
-- A trip is a hash with a field per taken seat and leg. The fields of a hold expire.
-- KEYS: the idempotency key of each command, then the trip of each.
-- ARGV, for each command: action, buyer, TTL in seconds, number of fields, the fields.
local DONE, TAKEN, FAILED = 'D', 'T', 'F'
-- Seatgrid's default for retention.idempotency_window_s.
local WINDOW_S = '600'
local call, ARGV, KEYS = redis.call, ARGV, KEYS

-- Returns the fields from ARGV[first] to ARGV[last], each followed by the value.
local function with_value(first, last, value)
  if first == last then return ARGV[first], value end
  return ARGV[first], value, with_value(first + 1, last, value)
end

local function run(trip, at, last)
  local action, buyer, first = ARGV[at], ARGV[at + 1], at + 4
  if action == 'hold' then
    local set = call('HSETEX', trip, 'FNX', 'EX', ARGV[at + 2], 'FIELDS', ARGV[at + 3],
      with_value(first, last, buyer))
    return set == 1 and DONE or TAKEN
  end
  -- The fields of a hold change together, so the first stands for all.
  local booked = 'b' .. buyer
  if call('HGET', trip, ARGV[first]) ~= (action == 'cancel' and booked or buyer) then
    return FAILED
  end
  if action == 'confirm' then
    -- Overwriting a field removes its TTL.
    call('HSET', trip, with_value(first, last, booked))
  else
    call('HDEL', trip, unpack(ARGV, first, last))
  end
  return DONE
end

local count = #KEYS / 2
local stored, written = call('MGET', unpack(KEYS, 1, count)), {}
local outcomes, at = {}, 1
for n = 1, count do
  local key, trip, last = KEYS[n], KEYS[count + n], at + 3 + ARGV[at + 3]
  local request = table.concat(ARGV, ' ', at + 1, last)
  local earlier = stored[n] or written[key]
  local outcome = earlier and earlier:sub(1, 1) or run(trip, at, last)
  -- As in Seatgrid, the refusal of a taken seat is not stored.
  if outcome ~= TAKEN then
    local record = outcome .. trip .. ' ' .. request
    if earlier and earlier ~= record then
      outcome = FAILED
    else
      -- A retry writes too, because WAITAOF covers only the writes of its own connection.
      call('SET', key, record, 'EX', WINDOW_S)
      written[key] = record
    end
  end
  outcomes[n], at = outcome, last + 1
end
return table.concat(outcomes)
