package client

import (
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
)

// TokenTime returns the cluster time in a resume token, or 0 if the token has an unknown form.
func TokenTime(token bson.Doc) int64 {
	const timeDigits = 16
	data, ok := strings.CutPrefix(token.Get("_data").Text(), "82")
	if !ok || len(data) < timeDigits {
		return 0
	}
	at, _ := strconv.ParseUint(data[:timeDigits], 16, 64) // 0 for other characters
	return int64(at)
}

// IsTruncated reports whether the oplog begins after the start of a stream. MongoDB 4.2 has no code for it.
func IsTruncated(err error) bool {
	code := Code(err)
	return code == HistoryLost || code == StreamFatal && strings.Contains(err.Error(), "no longer be in the oplog")
}
