package history

// Log describes all batches that the leaders of a partition have appended, including transaction markers.
// The batches form a tree, because leaders of different epochs may continue the same prefix. Truncation,
// retention and compaction do not change it. All times are true times in ns.
type Log struct {
	Branches []Branch `json:"branches,omitempty"` // in the order of their first appends
	Leaders  []Leader `json:"leaders,omitempty"`
	Uploads  []Upload `json:"uploads,omitempty"`
}

// Branch is a sequence of batches that a leader appended in one epoch. Parent is the index of the branch
// with the preceding offset. It is Unknown if the leader had no earlier batch.
type Branch struct {
	Epoch   int32   `json:"epoch"`
	Parent  int     `json:"parent"`
	Batches []Batch `json:"batches"`
}

// Batch is a batch as its leader stored it. Its offsets are Base to End-1.
type Batch struct {
	At        int64 `json:"at"`
	Base      int64 `json:"base"`
	End       int64 `json:"end"`
	Bytes     int64 `json:"bytes"`
	Encrypted bool  `json:"encrypted,omitzero"`
	// Stable is the first offset of the earliest transaction that is open after the batch, or else End.
	Stable int64 `json:"stable"`
}

// Leader is the log that a leader had at the end of its epoch, which began at At. Branch is the index of
// the branch with the offset before End. It is Unknown if the leader had no batch.
type Leader struct {
	At     int64 `json:"at"`
	Epoch  int32 `json:"epoch"`
	Branch int   `json:"branch"`
	End    int64 `json:"end"`
}

// Upload is an object in the store whose records end below End.
type Upload struct {
	At  int64 `json:"at"`
	End int64 `json:"end"`
}
