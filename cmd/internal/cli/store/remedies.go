package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// advise says where else the lost offsets of the plan may exist. A leader only searches the store and
// its own disk.
func (r *run) advise(ctx context.Context, client *admin.Client, rebuilder *admin.Rebuilder) {
	lossy := slices.DeleteFunc(slices.Clone(r.report.Partitions), func(p storeapi.Rebuilt) bool { return len(p.Lost) == 0 })
	if len(lossy) == 0 {
		return
	}
	r.report.Remedies = append(storeRemedies(lossy), followerRemedies(lossy, rebuilder.Followers)...)
	if r.report.Store != nil && !r.report.Store.Current {
		r.report.Remedies = append(r.report.Remedies, "a copy or an earlier version of the old store may have the lost offsets: if one exists, put its objects back instead")
	} else {
		bounded, cancel := client.Bound(ctx)
		defer cancel()
		points, err := client.RestorePoints(bounded)
		r.report.Remedies = append(r.report.Remedies, backupRemedies(lossy, points, err)...)
	}
	for _, remedy := range r.report.Remedies {
		r.say("%s", clikit.Printable(remedy))
	}
}

func storeRemedies(lossy []storeapi.Rebuilt) (remedies []string) {
	for _, p := range lossy {
		if len(p.SetAside) > 0 {
			remedies = append(remedies, fmt.Sprintf("the store has records of %s-%d at the offsets %s, which the log lacks or has reused: the rebuild keeps them as segments below %s; "+
				"read those with 'moldau dump', and produce the records again", p.Topic, p.Partition, joinRanges(p.SetAside), p.SetAsideIn))
		}
	}
	return remedies
}

func followerRemedies(lossy []storeapi.Rebuilt, followers func(storeapi.TopicPartition) []int32) (remedies []string) {
	for _, p := range lossy {
		if ids := followers(p.TopicPartition); len(ids) > 0 {
			remedies = append(remedies, fmt.Sprintf("the disks of the followers %v were not searched, and may have lost offsets of %s-%d: first copy their directories of that partition, "+
				"before a stopped follower starts, and read the segments with 'moldau dump'", ids, p.Topic, p.Partition))
		}
	}
	return remedies
}

// backupRemedies names the restore points. err is the reason why they are unknown.
func backupRemedies(lossy []storeapi.Rebuilt, points []backupapi.Point, err error) (remedies []string) {
	which := fmt.Sprintf("the restore points could not be listed (%v), but if there are any, they", err)
	switch {
	case err != nil:
	case len(points) == 0:
		return nil
	default:
		which = fmt.Sprintf("the restore points from %s to %s were not searched, and", points[0].Time(), points[len(points)-1].Time())
	}
	for _, p := range lossy {
		remedies = append(remedies, fmt.Sprintf("%s may have lost offsets of %s: first try 'moldau backup restore --topic %[2]s --at TIME --as NAME' "+
			"with a time soon after those records were written", which, p.Topic))
	}
	return slices.Compact(remedies)
}
