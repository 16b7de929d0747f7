package worker

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// clientIDBytesMax is the longest client ID that the client library accepts.
const clientIDBytesMax = 256

// clientID returns the ID of one of a task's clients. It omits the end of a very long name.
func (id TaskID) clientID(prefix string) kgo.Opt {
	text := prefix + id.String()
	return kgo.ClientID(strings.ToValidUTF8(text[:min(len(text), clientIDBytesMax)], ""))
}
