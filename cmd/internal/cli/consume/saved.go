package consume

import (
	"io"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/clikit"
)

// WriteSaved writes a record as --format json does. undecided adds a field which reports that the
// record's transaction may be open or aborted.
func WriteSaved(w io.Writer, r *kgo.Record, undecided bool) error {
	return clikit.WriteJSONLine(w, struct {
		recordJSON
		Undecided bool `json:"undecided,omitempty"`
	}{newRecordJSON(r), undecided})
}
