package seatgrid

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
)

const idBytes = 16

// NewID generates a hold, bundle or command id. It is a UUIDv7, so ids sort roughly by creation
// time.
func NewID() []byte {
	id := make([]byte, idBytes)
	binary.BigEndian.PutUint64(id, uint64(time.Now().UnixMilli())<<16)
	rand.Read(id[6:])
	return withVersion(id, 7)
}

// DeriveID returns the id for a key, such as an order number. It is a UUIDv8 from the key's
// SHA-256, and is the same in every process and release. Use another key for each command.
func DeriveID(key string) []byte {
	hash := sha256.Sum256([]byte(key))
	return withVersion(hash[:idBytes:idBytes], 8)
}

func withVersion(id []byte, version byte) []byte {
	id[6] = id[6]&0x0f | version<<4
	id[8] = id[8]&0x3f | 0x80
	return id
}

// FormatID returns an id as a hyphenated UUID, or in hexadecimal if it does not have 16 bytes.
func FormatID(id []byte) string {
	if len(id) != idBytes {
		return hex.EncodeToString(id)
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// ParseID reads a hyphenated UUID.
func ParseID(text string) ([]byte, error) {
	id, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(id) != idBytes || !strings.EqualFold(FormatID(id), text) {
		return nil, invalid("id", "%.64q is not a UUID", text).toError(false)
	}
	return id, nil
}
