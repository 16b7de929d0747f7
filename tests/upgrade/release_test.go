package upgrade

import (
	"fmt"
	"os"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// release is a published version.
type release struct {
	commit string
	level  int
}

var (
	v01 = release{"1b15d4d", 0}
	v02 = release{"dc31c2af", 1}
	v03 = release{"bcc8939c", 2}
	v04 = release{"80d7faff", 3}
	v05 = release{"ff7044bad", 4}

	latest = release{node.LatestRelease, 4}
)

// The level that a finalization reaches, and the first version that supports it.
const (
	nextLevel   = 5
	nextVersion = "0.6.0"
)

var (
	// pendingStatus is the status of a cluster of any release after its start with this version.
	pendingStatus = fmt.Sprintf("level %d finalization of level %d is pending", latest.level, nextLevel)
	finalizable   = fmt.Sprintf("level %d can be finalized", nextLevel)
	finalized     = fmt.Sprint("finalized level ", nextLevel)
)

// givenBinary is the value of MOLDAU_BINARY before any test has changed it.
var givenBinary = os.Getenv("MOLDAU_BINARY")

// currentBinary returns the binary of this source tree. After startNode, node.Binary would return the binary of that
// node, so a test would compare a release with itself.
func currentBinary(t *testing.T) string {
	t.Helper()
	selected := os.Getenv("MOLDAU_BINARY")
	defer t.Setenv("MOLDAU_BINARY", selected)
	t.Setenv("MOLDAU_BINARY", givenBinary)
	return node.Binary(t)
}

// skipShort leaves a slow test to `make test-long`.
func skipShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("is slow, or builds a release")
	}
}

// binary returns the release's binary. Only heavy tests build an older release than the latest.
func (r release) binary(t *testing.T) string {
	t.Helper()
	skipShort(t)
	if r != latest {
		peer.Heavy(t)
	}
	return node.Released(t, r.commit)
}

// eachRelease runs a test for each release that has the states which no sample holds.
func eachRelease(t *testing.T, test func(t *testing.T, r release)) {
	for _, r := range []release{v04, v05} {
		t.Run(r.commit, func(t *testing.T) { test(t, r) })
	}
}

// upgrade holds the binaries before and after an upgrade with a full stop.
type upgrade struct {
	from              release
	released, current string
	// end stops or kills the processes of the release.
	end func(*system)
}

// eachUpgrade runs a test for each release, once with a clean stop and once with a kill.
func eachUpgrade(t *testing.T, test func(t *testing.T, u upgrade)) {
	eachRelease(t, func(t *testing.T, r release) {
		released := r.binary(t)
		current := currentBinary(t)
		eachEnding(t, func(t *testing.T, end func(*system)) { test(t, upgrade{r, released, current, end}) })
	})
}

// eachEnding runs a test once with a clean stop, and once with a kill.
func eachEnding(t *testing.T, test func(t *testing.T, end func(*system))) {
	t.Run("stop", func(t *testing.T) { test(t, (*system).stop) })
	t.Run("kill", func(t *testing.T) { test(t, (*system).kill) })
}
