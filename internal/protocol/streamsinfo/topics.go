package streamsinfo

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
)

// Protocol is the name of the partition assignor.
const Protocol = "moldau-streams"

// Topics lists the topics that an application uses in addition to its subscription.
type Topics struct {
	Outputs     []string `json:"outputs,omitempty"` // includes the repartition topics
	Globals     []string `json:"globals,omitempty"` // the sources of global tables
	DeadLetters string   `json:"deadLetters,omitempty"`
	// Dynamic reports that the application also chooses output topics at run time.
	Dynamic bool `json:"dynamic,omitempty"`
}

// Parse returns the report in a member's user data, or nil if there is none.
func Parse(userData []byte) *Topics {
	var data struct{ Topics *Topics }
	if json.Unmarshal(userData, &data) != nil {
		return nil
	}
	return data.Topics
}

// PermanentNote is a name in the metadata of every offset that an application commits. Such an offset never expires,
// because the application would add its input to its state again, or repeat its results.
const PermanentNote = "moldau:permanent"

// IsPermanent reports whether the metadata of an offset has PermanentNote. Applications encode it with Base64.
func IsPermanent(metadata string) bool {
	decoded, err := base64.StdEncoding.DecodeString(metadata)
	return err == nil && bytes.Contains(decoded, []byte(PermanentNote))
}
