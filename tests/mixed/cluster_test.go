package mixed

import (
	"testing"

	"github.com/moldau/moldau/tests/framework/mixedcluster"
)

const (
	waitTimeout                  = mixedcluster.WaitTimeout
	clusterID                    = mixedcluster.ClusterID
	broker, controller, combined = mixedcluster.Broker, mixedcluster.Controller, mixedcluster.Combined
)

type (
	layout = mixedcluster.Layout
	member = mixedcluster.Member
)

// cluster adds the clients of these tests to a cluster.
type cluster struct{ *mixedcluster.Cluster }

func newCluster(t testing.TB, l layout) *cluster { return &cluster{mixedcluster.New(t, l)} }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
