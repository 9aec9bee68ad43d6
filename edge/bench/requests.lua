-- A wrk script for one thread. It prints its result as a line of JSON.
-- Arguments: a file with one POST per line (path, token and body, separated by tabs), and a prefix
-- for the idempotency keys. Without arguments, wrk repeats a GET of its URL.

function init(args)
  if not args[1] then
    return
  end
  local heads, tails, sent = {}, {}, 0
  for line in io.lines(args[1]) do
    local path, token, body = line:match("(.-)\t(.-)\t(.*)")
    local headers = {
      ["Authorization"] = "Bearer " .. token,
      ["Content-Type"] = "application/json",
      ["Idempotency-Key"] = args[2] .. "-<counter>",
    }
    local text = wrk.format("POST", path, headers, body)
    heads[#heads + 1], tails[#tails + 1] = text:match("(.*)<counter>(.*)")
  end
  function request()
    sent = sent + 1
    local index = sent % #heads + 1
    return heads[index] .. sent .. tails[index]
  end
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format(
    '{"requests": %d, "seconds": %f, "p50_ms": %f, "p99_ms": %f, "errors": %d}',
    summary.requests,
    summary.duration / 1e6,
    latency:percentile(50) / 1e3,
    latency:percentile(99) / 1e3,
    errors.connect + errors.read + errors.write + errors.status + errors.timeout
  ))
end
