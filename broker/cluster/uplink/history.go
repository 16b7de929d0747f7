package uplink

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/historyid"
)

// history returns the latest history to which this node has belonged.
func (u *Uplink) history() historyid.ID {
	current := historyid.Of(u.cfg.Holder.Load())
	if current.Compare(u.cfg.History) == historyid.Later {
		return current
	}
	return u.cfg.History
}

// checkHistory returns an error unless this node may use the controller that has sent a response.
func (u *Uplink) checkHistory(addr string, resp *kmsg.ApiVersionsResponse) error {
	running := isClosed(u.caughtUp) // read first, because a starting node can adopt a later history
	own := u.history()
	its, reported := historyid.In(&resp.UnknownTags)
	if !reported && own.Random == 0 { // below level 4, a current controller may run an older version
		return nil
	}
	order := its.Compare(own)
	switch {
	case order == historyid.Same:
		return nil
	case order == historyid.Later:
		return u.mayAdopt(its, running)
	}
	err := historyid.Mismatch("the controller at "+addr, its, own)
	if order == historyid.Conflicting && !running { // a running node keeps its own controllers
		return fatalError{err}
	}
	return err
}

// mayAdopt returns an error unless the node can continue in a later history. A node that is still starting has
// not acted on its metadata, so it can replace metadata that it has fetched from a former voter.
func (u *Uplink) mayAdopt(later historyid.ID, running bool) error {
	fenced := u.cfg.Fence != nil && u.cfg.Fence(uint64(later.Term))
	if fenced || running {
		return fatalError{MissedRecovery{later.Term}}
	}
	return nil
}
