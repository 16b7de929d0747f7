package history

// Operation kinds of share groups (KIP-932).
const (
	KindShareFetch Kind = "share-fetch" // Share: the records that a member acquired from one partition
	KindShareAck   Kind = "share-ack"   // Share: a member's acknowledgements for one partition
	KindShareStart Kind = "share-start" // Share: the group's start offset in one partition
)

// Share describes records that a member of a share group acquired or acknowledged.
type Share struct {
	Group  string `json:"group"`
	Member string `json:"member"`
	// Limit is the group's delivery limit.
	Limit int16 `json:"limit"`
	// Ordered reports that the group has always had moldau.share.order=key.
	Ordered bool          `json:"ordered,omitzero"`
	Records []ShareRecord `json:"records,omitempty"`
	// Start is the offset below which the group delivers no record. Only KindShareStart has it.
	Start int64 `json:"start,omitzero"`
}

// ShareRecord is one delivery of a record.
type ShareRecord struct {
	Offset int64  `json:"offset"`
	Value  uint64 `json:"value"` // as in Record
	Count  int16  `json:"count"` // the delivery count
	// Fetch and Ack are set in acknowledgements. Fetch is the ID of the operation that acquired the
	// record.
	Fetch int64    `json:"fetch,omitzero"`
	Ack   ShareAck `json:"ack,omitzero"`
}

// ShareAck is an acknowledgement type. The values are those of the protocol.
type ShareAck int8

// Acknowledgement types.
const (
	ShareAccept ShareAck = iota + 1
	ShareRelease
	ShareReject
	ShareRenew
)

// Completes reports whether a record is never delivered again after the acknowledgement.
func (a ShareAck) Completes() bool { return a == ShareAccept || a == ShareReject }
