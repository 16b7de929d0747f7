package iceberg

import (
	"cmp"
	"errors"
	"slices"
)

// snapshotAgeMsDefault is Iceberg's default for history.expire.max-snapshot-age-ms: five days.
const snapshotAgeMsDefault = 5 * secondsInDay * 1000

func (m *metadata) snapshotsByID() map[int64]*snapshot {
	byID := make(map[int64]*snapshot, len(m.Snapshots))
	for i := range m.Snapshots {
		byID[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	return byID
}

// expired returns the snapshots that the table's retention policy does not keep, oldest first. Unlike
// Iceberg's own expiry, it keeps every tag and branch, regardless of max-ref-age-ms.
func (m *metadata) expired(nowMs int64) ([]snapshot, error) {
	if !m.enabled("gc.enabled") {
		return nil, errors.New("the table property gc.enabled is false, so other tables may share its files")
	}
	ageMs, err1 := m.number("history.expire.max-snapshot-age-ms", snapshotAgeMsDefault)
	countMin, err2 := m.number("history.expire.min-snapshots-to-keep", 1)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	if len(m.Refs) == 0 {
		return nil, errors.New("the catalog does not report the table's branches")
	}
	byID, retained, inBranch := m.snapshotsByID(), map[int64]bool{}, map[int64]bool{}
	for _, r := range m.Refs { //det:ok builds sets
		id, retain := r.SnapshotID, true
		for n := int64(0); id != nil && byID[*id] != nil && n < int64(len(byID)); n++ {
			s := byID[*id]
			retain = retain && (n < cmp.Or(r.MinSnapshots, countMin, 1) || nowMs-s.TimestampMs <= cmp.Or(r.MaxSnapshotAgeMs, ageMs))
			retained[s.ID] = retained[s.ID] || retain
			if r.Type == "tag" {
				break
			}
			inBranch[s.ID] = true
			id = s.ParentID
		}
	}
	expired := slices.DeleteFunc(slices.Clone(m.Snapshots), func(s snapshot) bool {
		return retained[s.ID] || !inBranch[s.ID] && nowMs-s.TimestampMs <= ageMs
	})
	slices.SortStableFunc(expired, func(a, b snapshot) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return expired, nil
}

// heirs returns the snapshots that can have received files from a removed snapshot: those without a
// parent in the table, and those that were cherry-picked. Any other snapshot has only new files and
// files of its parent. The result includes all tags and heads, in case a file was registered again.
func (m *metadata) heirs() []snapshot {
	byID, named := m.snapshotsByID(), map[int64]bool{}
	for _, r := range m.Refs { //det:ok builds a set
		if r.SnapshotID != nil {
			named[*r.SnapshotID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(m.Snapshots), func(s snapshot) bool {
		return s.ParentID != nil && byID[*s.ParentID] != nil && s.Summary["source-snapshot-id"] == "" && !named[s.ID]
	})
}
