package services

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/world"
)

// deleterSubjects is the number of subjects that the deleter works on at a time.
const deleterSubjects = 8

// deleter cycles subjects through four changes. It registers a version, soft-deletes it,
// permanently deletes it, and registers another schema as the same version. Its subjects have their
// own context, so the registrar never sees their IDs.
type deleter struct {
	*registrar
	subjects []*firstVersion
	changes  int   // acknowledged changes
	wrong    int64 // subjects whose final state in a registry is wrong
}

// firstVersion is the expected state of version 1 of a subject, according to the responses so far.
type firstVersion struct {
	subject string
	want    shownVersion
	unsure  bool // a change had an unknown outcome and may still take effect
}

// shownVersion is a version as a registry returns it. The zero value means that the version does
// not exist.
type shownVersion struct {
	Schema  string
	Deleted bool
}

func (d *deleter) run(ctx context.Context, on world.Seams, draw *rand.Rand) {
	var inHand [deleterSubjects]*firstVersion
	for on.Clock.Sleep(20*time.Millisecond, ctx.Done()) {
		i := draw.IntN(len(inHand))
		if inHand[i] == nil || inHand[i].unsure || draw.IntN(4) == 0 { // a retired subject must not change again
			inHand[i] = &firstVersion{subject: fmt.Sprintf(":.deleted:d%d", len(d.subjects))}
			d.subjects = append(d.subjects, inHand[i])
		}
		d.advance(ctx, inHand[i], draw)
	}
}

// advance makes the next change to a subject, at either registry.
func (d *deleter) advance(ctx context.Context, v *firstVersion, draw *rand.Rand) {
	url := draws.OneOf(draw, d.urls...) + "/subjects/" + v.subject
	method, text, next := http.MethodDelete, "", shownVersion{}
	switch {
	case v.want.Schema == "":
		text = fmt.Sprintf(`{"type":"record","name":"D%d","fields":[]}`, draw.Uint64())
		method, url, next = http.MethodPost, url+"/versions", shownVersion{Schema: text}
	case !v.want.Deleted:
		url, next = url+draws.OneOf(draw, "", "/versions/1"), shownVersion{v.want.Schema, true}
	default:
		url += draws.OneOf(draw, "", "/versions/1") + "?permanent=true"
	}
	status, err := d.request(ctx, shortTimeout, method, url, text, new(any))
	if v.want, v.unsure = next, err != nil || status != http.StatusOK; !v.unsure {
		d.changes++
	}
}

// last looks up every subject in both registries, and retries for as long as they may need to catch
// up.
func (d *deleter) last(on world.Seams) {
	for _, url := range d.urls {
		tries := 0
		for _, v := range d.subjects {
			if v.unsure {
				continue
			}
			got, responded := d.shown(on, url, v.subject)
			for ; tries < 100 && (!responded || got != v.want); tries++ {
				on.Clock.Sleep(500*time.Millisecond, on.Life.Done())
				got, responded = d.shown(on, url, v.subject)
			}
			if !responded {
				d.unfinished++
				break
			}
			if got != v.want {
				on.Trace(fmt.Sprintf("%s shows %s as %+v, want %+v", url, v.subject, got, v.want))
				d.wrong++
			}
		}
	}
}

func (d *deleter) shown(on world.Seams, url, subject string) (got shownVersion, responded bool) {
	status, err := d.request(on.Life, shortTimeout, http.MethodGet, url+"/subjects/"+subject+"/versions/1?deleted=true", "", &got)
	return got, err == nil && (status == http.StatusOK || status == http.StatusNotFound)
}
