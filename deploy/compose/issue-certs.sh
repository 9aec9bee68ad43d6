#!/bin/sh
# Runs before the other services start. The working directory has one volume for the CA and one for
# each holder, so that a container sees only its own key.
set -eu

if [ -e ca/ca.crt ]; then
  seatgrid certs rotate --dir ca
else
  seatgrid certs init --dir ca \
    --node 1=node-1,127.0.0.1 --node 2=node-2,127.0.0.1 --node 3=node-3,127.0.0.1
fi

# The user of the seatgrid image.
for holder in node-1 node-2 node-3 edge admin; do
  install -m 400 -o 10001 -t "$holder" ca/ca.crt "ca/$holder.crt" "ca/$holder.key"
done

# Prometheus runs as nobody, and reads a token only from a file.
printf %s "$METRICS_TOKEN" >ca/metrics.token
install -m 400 -o 65534 -t monitor ca/ca.crt ca/monitor.crt ca/monitor.key ca/metrics.token
