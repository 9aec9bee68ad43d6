package seatgrid

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/google/uuid"
)

const idBytes = 16

// NewID generates a hold, bundle or command id. It is a UUIDv7, so ids sort roughly by creation
// time.
func NewID() []byte {
	// This fails only without the system's random source, which ends any Go program.
	id := uuid.Must(uuid.NewV7())
	return id[:]
}

// DeriveID returns the id for a key, such as an order number. It is a UUIDv8 from the key's
// SHA-256, and is the same in every process and release. Use another key for each command.
func DeriveID(key string) []byte {
	hash := sha256.Sum256([]byte(key))
	id := hash[:idBytes:idBytes]
	// The version and the variant.
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// FormatID returns an id as a hyphenated UUID, or in hexadecimal if it does not have 16 bytes.
func FormatID(id []byte) string {
	if len(id) != idBytes {
		return hex.EncodeToString(id)
	}
	return uuid.UUID(id).String()
}

// ParseID reads a hyphenated UUID.
func ParseID(text string) ([]byte, error) {
	id, err := uuid.Parse(text)
	// The library also reads other spellings, which have another length.
	if err != nil || len(text) != len(id.String()) {
		return nil, invalid("id", "%.64q is not a UUID", text).toError(false)
	}
	return id[:], nil
}
