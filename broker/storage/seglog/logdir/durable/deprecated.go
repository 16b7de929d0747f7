package durable

// Former names of Promise constants.
//
// Deprecated: use PromiseTailsBody and PromiseTails.
const (
	PromiseKeptBody = PromiseTailsBody
	PromiseKept     = PromiseTails
)

// KeptName is the former name of DamagedName.
//
// Deprecated: use DamagedName.
func KeptName(base, position int64) string { return DamagedName(base, position) }

// KeepTail is the former name of CopyTail.
//
// Deprecated: use CopyTail.
func (d *Files) KeepTail(dir, file, saved string, position, size int64) error {
	return d.CopyTail(dir, file, saved, position, size)
}
