package healthapi

// MaskState is what a console has found out about a mask that may hide nothing.
type MaskState string

// The states of a mask that a console reports.
const (
	// MaskNoTopic means that no topic matches the mask.
	MaskNoTopic MaskState = "no-topic"
	// MaskNoField means that no schema of the mask's topics has its field.
	MaskNoField MaskState = "no-field"
	// MaskUnverified means that only the records can show whether the field exists.
	MaskUnverified MaskState = "unverified"
)

// Mask describes an entry of moldau.console.masks that the console could not confirm.
type Mask struct {
	Text  string    `json:"text"`
	State MaskState `json:"state"`
	// Topics holds some of the topics to sample, for MaskUnverified.
	Topics []string `json:"topics,omitempty"`
	// Paths holds the steps of each path that the text can mean. The first step is key, value or header.
	Paths [][]string `json:"paths,omitempty"`
}
