package tier

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/remote/tier/remote"
)

// The store has one object for each recovery of the quorum. Former voters that reach no node of the new
// history find it there. Earlier releases ignore these objects, so they need no cluster level.

const historyText = "This object records a recovery of the metadata quorum. Brokers with older metadata stop when they find it.\n"

// errOtherHistory means that a later or conflicting history uses the store.
var errOtherHistory = errors.New("another history of the cluster uses the store")

// checkHistory returns errOtherHistory if the store shows that, and otherwise records the node's history
// there. It ignores failed requests, because each verification of the store repeats it.
func (s *Service) checkHistory(c *remote.Client) error {
	own := historyid.Of(s.cfg.Image())
	prefix := s.cfg.ClusterID + "/history/"
	recorded := false
	err := c.Each(prefix, func(name string) error {
		its, err := historyid.Parse(name[len(prefix):])
		if err != nil { // not one of these objects
			return nil
		}
		order := its.Compare(own)
		if order == historyid.Later || order == historyid.Conflicting {
			return fmt.Errorf("%w: %w", errOtherHistory, historyid.Mismatch("the object "+name, its, own))
		}
		recorded = recorded || order == historyid.Same
		return nil
	})
	if errors.Is(err, errOtherHistory) {
		return err
	}
	if err == nil && !recorded && own.Term != 0 {
		_ = c.Put(prefix+own.String(), []byte(historyText)) // the next verification repeats it
	}
	return nil
}
