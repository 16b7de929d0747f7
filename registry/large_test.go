package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
)

func allocatedBy(work func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestSubjectWithManyLargeVersions(t *testing.T) {
	const versions = 40
	registry := start(t, newCluster(t).ListenAddrs()[0])
	var fields strings.Builder
	for i := range 800 {
		fmt.Fprintf(&fields, `{"name":"field_number_%d","type":"int"},`, i)
	}
	register := func(version int) {
		const format = `{"type":"record","name":"r","fields":[%s{"name":"x%d","type":"int","default":0}]}`
		body := fmt.Sprintf(`{"schema":%q}`, fmt.Sprintf(format, fields.String(), version))
		status, response := registry.call(t, http.MethodPost, "/subjects/s/versions", body)
		if status != http.StatusOK {
			t.Fatal(status, response)
		}
	}
	register(1)
	second := allocatedBy(func() { register(2) })
	for version := 3; version < versions; version++ {
		register(version)
	}
	last := allocatedBy(func() { register(versions) })
	if last > 3*second {
		t.Errorf("the level BACKWARD allocates %d bytes for version 2, and %d for version %d", second, last, versions)
	}

	response, err := http.Get(registry.url + "/schemas")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var list []struct{ Version int }
	err = json.NewDecoder(response.Body).Decode(&list)
	if err != nil || len(list) != versions || list[versions-1].Version != versions {
		t.Errorf("the list is %v: %v", list, err)
	}
	if response.ContentLength >= 0 {
		t.Errorf("the registry has encoded all %d bytes of the list before sending any", response.ContentLength)
	}
}
