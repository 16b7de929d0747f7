package schema

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
)

// Checksum identifies a decoded key or value, so that moldau produce notices an edit. It ignores what
// tools such as jq change: spaces, escapes, the order of members and the notation of numbers.
func Checksum(text []byte) string {
	var value any
	err := json.Unmarshal(text, &value)
	if err == nil {
		text, _ = json.Marshal(value) // cannot fail for a value that was just parsed
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(text))
}
