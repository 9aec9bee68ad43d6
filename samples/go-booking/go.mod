module go-booking

go 1.24

require seatgrid v0.0.0

replace seatgrid => ../../client-sdk/go
