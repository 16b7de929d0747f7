package connect_test

import (
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

func TestPartialUpdateStopsUpserts(t *testing.T) {
	from := newTable("c1 c2")
	from.records[1].Headers = []sdk.Header{{Name: "__moldau.partial"}}
	r := newCopyRig(t, from)
	r.capture(2, "")
	r.sink("sink", "")
	r.awaitStop("null for its unchanged fields")
	r.sink("sink", "transforms=a transforms.a.type=DropHeaders transforms.a.headers=__moldau.partial")
	r.awaitCommits()
}
