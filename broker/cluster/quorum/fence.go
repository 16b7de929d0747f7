package quorum

import "errors"

var errFenced = errors.New("the quorum was recovered without this node, so its vote and its metadata log no longer count. " +
	"Start the node again with the same log directories and --join with the address of a current controller. It keeps its records. " +
	"Then restore its vote with moldau cluster quorum add")

// Fence stops the node if its log dates from before the recovery of the quorum in a term, and reports
// whether it does. The next start begins with an empty log.
func (q *Quorum) Fence(recovery uint64) bool {
	if !q.cfg.Store.Precedes(recovery) {
		return false
	}
	if !q.fenced.Swap(true) {
		q.cfg.OnFailure(errors.Join(errFenced, q.cfg.Store.Fence()))
	}
	return true
}
