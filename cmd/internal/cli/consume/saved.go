package consume

import (
	"io"

	"github.com/twmb/franz-go/pkg/kgo"
)

// WriteSaved writes a record as --format json does. undecided adds a field which reports that the
// record's transaction may be open or aborted.
func WriteSaved(w io.Writer, r *kgo.Record, undecided bool) error {
	line := appendRecord(nil, r, appendRaw)
	if undecided {
		line = append(line, `,"undecided":true`...)
	}
	_, err := w.Write(append(line, "}\n"...))
	return err
}
