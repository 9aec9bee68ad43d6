module seatgrid

go 1.24

require (
	github.com/google/uuid v1.6.0
	github.com/zeebo/xxh3 v1.0.2
	google.golang.org/grpc v1.64.1
	google.golang.org/protobuf v1.36.5
)
