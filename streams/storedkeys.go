package streams

import (
	"bytes"
	"fmt"

	"github.com/moldau/moldau/streams/internal/engine"
)

// keySampleLen is the number of keys of a store that checkKeys examines. A codec may change some keys in a round trip,
// as JSON does with invalid UTF-8, so one unchanged key suffices.
const keySampleLen = 16

// checkKeys returns an error if the application would not find the restored state of a task, because its codecs now
// encode the same keys as other bytes. The stored topology cannot show that, since it omits the fields of a type.
func (a *App) checkKeys(r *replica) error {
	if a.cfg.SkipTopologyCheck {
		return nil
	}
	for _, spec := range r.specs {
		if spec.Recode == nil {
			continue
		}
		entries, err := r.stores[spec.Name].Range([]byte{'d'}, []byte{'d' + 1}, keySampleLen)
		if err != nil {
			return permanent{err}
		}
		err = checkSample(spec, entries)
		if err != nil {
			return err
		}
	}
	return nil
}

func checkSample(spec *engine.StoreSpec, entries []engine.Entry) (mismatch error) {
	for _, e := range entries {
		was, now, err := spec.Recode(e.Key[1:])
		if engine.Blameless(err) {
			return err
		}
		if err != nil || bytes.Equal(was, now) { // a codec for keys need not decode them
			return nil
		}
		mismatch = permanent{fmt.Errorf("%w: the store %s has the key %q, which this version encodes as %q. Undo the "+
			"change of the key's type, codec or schema, or rebuild the state with kafka-streams-application-reset",
			ErrTopology, spec.Name, was, now)}
	}
	return mismatch
}
