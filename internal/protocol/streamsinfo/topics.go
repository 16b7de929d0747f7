package streamsinfo

import "encoding/json"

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
