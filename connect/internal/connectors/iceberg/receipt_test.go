package iceberg

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// The table was rolled back from snapshot 2 to snapshot 1, and another writer has committed snapshot 3.
func TestRollbackBeforeAnotherCommit(t *testing.T) {
	url := fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		snapshots := []object{{"snapshot-id": 3, "sequence-number": 3, "parent-snapshot-id": 1}}
		if r.FormValue("snapshots") != "refs" {
			snapshots = append(snapshots, object{"snapshot-id": 1, "sequence-number": 1}, object{"snapshot-id": 2, "sequence-number": 2, "parent-snapshot-id": 1})
		}
		refs := object{mainBranch: object{"type": "branch", "snapshot-id": 3}}
		table := object{"table-uuid": "u", "snapshots": snapshots, "refs": refs}
		fakes.Respond(w, http.StatusOK, object{"metadata": table, "defaults": object{}, "overrides": object{}}) // also the catalog's configuration
	}))
	task := conntest.OpenSink(t, Sink(), configFor(url, url).With(inS3("t"))).(*sink)
	receipts := []sdk.Receipt{{Text: fmt.Sprintf(receiptFormat, "db.t", "u", mainBranch, 2, 2, ""), Due: true}}
	must(t, task.Verify(t.Context(), receipts))
	if !strings.Contains(receipts[0].Loss, "rolled back") {
		t.Errorf("got %+v", receipts[0])
	}
}
