package simfs

// Kind is a kind of fault.
type Kind int

// The faults of single calls, which Faults injects randomly and Disk.Once injects on request.
const (
	ReadError  Kind = iota // a read fails
	FlipOnRead             // a read returns a flipped bit, but the stored data is intact
	Rot                    // a read finds a permanently flipped bit
	WriteError             // a write fails after some of its sectors, in reserved space sometimes with vfs.ErrNoSpace
	LostWrite              // a write reports success but is not stored
	Misdirect              // a write lands somewhere else, in its file or another
	SyncError              // a sync fails and drops its dirty data
	NameError              // a create, rename, remove, mkdir or sync of a directory fails
	Slow                   // a call is delayed
	// kinds is the number of single-call faults.
	kinds

	// Gone means that a directory's disk is lost or was replaced with an empty disk. Disk.LoseDir
	// and Disk.Replace inject it.
	Gone
)

var kindNames = [...]string{"readerror", "flip", "rot", "writeerror", "lostwrite", "misdirect", "syncerror", "nameerror", "slow", "", "gone"}

func (k Kind) String() string { return kindNames[k] }

// TakesCopy reports whether the fault silently damages durable data. The node's replica then no
// longer upholds the durability guarantee, and only other replicas do. A correct node loses nothing
// to any other fault.
func (k Kind) TakesCopy() bool {
	return k == Rot || k == LostWrite || k == Misdirect || k == Gone
}

// Told reports whether the process learns of the fault through an error.
func (k Kind) Told() bool {
	return k == ReadError || k == WriteError || k == SyncError || k == NameError || k == Gone
}
