package iceberg

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

const (
	// The defaults of Iceberg's table properties.
	mergeCountDefault, manifestBytesDefault = 100, 8 << 20
	// mergeInputsMax and mergeBytesMax limit one merge. A backlog takes several commits.
	mergeInputsMax, mergeBytesMax = 200, 64 << 20
	// combineBytesMax is the size up to which a compaction combines manifests.
	combineBytesMax = 64 << 10
	// manifestSuffix follows the random part in the names of the sink's manifests.
	manifestSuffix = "-m0.avro"
)

// isOwn reports whether the sink has written a manifest. Other writers name theirs with a UUID, and
// they may have grouped the files on purpose.
func (m manifest) isOwn() bool { return hasOwnName(m.path, manifestSuffix) }

// hasOwnName reports whether the name of a file is a result of rand.Text with a suffix.
func hasOwnName(location, suffix string) bool {
	name, ok := strings.CutSuffix(path.Base(location), suffix)
	return ok && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

func (m manifest) liveFiles() int64 { return m.files[0] + m.files[1] }

// planMerges returns the sets of manifests to merge. A large manifest joins a set only if the set has
// at least half as many files, so that an entry is copied only a few times.
func planMerges(manifests []manifest, countMin, targetBytes int64) (sets [][]manifest) {
	small := slices.DeleteFunc(slices.Clone(manifests), func(m manifest) bool { return !m.isOwn() || m.length > targetBytes/2 })
	for _, group := range groupBy(small, func(m manifest) [2]int64 { return [2]int64{m.spec, m.content} }) {
		if int64(len(group)) < max(countMin, 2) {
			continue
		}
		slices.SortStableFunc(group, func(a, b manifest) int { return cmp.Compare(a.liveFiles(), b.liveFiles()) })
		var set []manifest
		var files, bytes int64
		for i, m := range group {
			if i == mergeInputsMax || bytes+m.length > targetBytes || i > len(group)/2 && m.liveFiles() > 2*files {
				break
			}
			set = append(set, m)
			files += m.liveFiles()
			bytes += m.length
		}
		slices.SortStableFunc(set, func(a, b manifest) int { return cmp.Compare(b.sequence, a.sequence) })
		sets = append(sets, set)
	}
	return sets
}

// merged is a stored manifest that replaces other manifests.
type merged struct {
	manifest
	inputs map[string]bool
}

// apply replaces the inputs in a list. It changes nothing if another writer has replaced an input.
func (m merged) apply(manifests []manifest) []manifest {
	rest := slices.DeleteFunc(slices.Clone(manifests), func(other manifest) bool { return m.inputs[other.path] })
	if len(rest)+len(m.inputs) != len(manifests) {
		return manifests
	}
	return slices.Insert(rest, 0, m.manifest)
}

// merge returns a list with the same files in fewer manifests. Only the first attempt of a commit
// writes manifests, so that a slow merge cannot lose every race. A failure does not stop the commit.
func (t *table) merge(ctx context.Context, s *staged, manifests []manifest) []manifest {
	if !s.mergeTried {
		s.mergeTried = true
		t.report(ctx, "merge the manifests", t.stageMerges(ctx, s, manifests))
	}
	for _, m := range s.merges {
		manifests = m.apply(manifests)
	}
	return manifests
}

func (t *table) stageMerges(ctx context.Context, s *staged, manifests []manifest) error {
	m := &t.loaded.Metadata
	if !m.enabled("commit.manifest-merge.enabled") {
		return nil
	}
	countMin, err1 := m.number("commit.manifest.min-count-to-merge", mergeCountDefault)
	targetBytes, err2 := m.number("commit.manifest.target-size-bytes", manifestBytesDefault)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for _, set := range planMerges(manifests, countMin, min(targetBytes, mergeBytesMax)) {
		merges, err := t.rewriteManifests(ctx, s.snapshot, set, removesNone)
		if err != nil {
			return err
		}
		s.merges = append(s.merges, merges...)
	}
	return nil
}

// rewriteManifests stores the entries of a set of manifests in as few manifests as possible. See rewrite.
func (t *table) rewriteManifests(
	ctx context.Context, snapshot int64, set []manifest, removes func(path string) bool,
) (out []merged, err error) {
	files := make([]*manifestFile, len(set))
	err = concurrently(len(set), func(i int) (err error) {
		files[i], err = t.readManifest(ctx, set[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	// The types differ after the source of a partition field is widened.
	for _, group := range groupBy(files, func(f *manifestFile) string { return f.fileType }) {
		data, output, err := rewrite(group, snapshot, removes)
		if err != nil {
			return nil, err
		}
		if err := t.putManifest(ctx, &output, data); err != nil {
			return nil, err
		}
		inputs := map[string]bool{}
		for _, f := range group {
			inputs[f.path] = true
		}
		out = append(out, merged{output, inputs})
	}
	return out, nil
}

// putManifest stores a manifest and sets its path.
func (t *table) putManifest(ctx context.Context, m *manifest, data []byte) error {
	m.path = t.loaded.Metadata.path("metadata", rand.Text()+manifestSuffix)
	return t.storage.put(ctx, t.loaded, m.path, data)
}

func (t *table) readManifest(ctx context.Context, m manifest) (*manifestFile, error) {
	data, err := t.storage.get(ctx, t.loaded, m.path)
	if err != nil {
		return nil, err
	}
	f, err := decodeManifest(data, m)
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifest %s: %w", m.path, err)
	}
	return f, nil
}

func (t *table) readList(ctx context.Context, s *snapshot) ([]manifest, error) {
	data, err := t.storage.get(ctx, t.loaded, s.ManifestList)
	if err != nil {
		return nil, err
	}
	manifests, err := decodeList(data, s)
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifest list %s: %w", s.ManifestList, err)
	}
	return manifests, nil
}

// withoutRemoved returns manifests in which the removed files of a snapshot are marked as deleted. It
// also combines the small manifests, because each one costs a reader as much as a file.
func (t *table) withoutRemoved(ctx context.Context, s *staged, manifests []manifest) (out []manifest, err error) {
	removed, isChanged := map[string]bool{}, map[string]bool{}
	for _, f := range s.removed {
		removed[f.path] = true
		isChanged[f.manifest] = true
	}
	combines := t.loaded.Metadata.enabled("commit.manifest-merge.enabled")
	isCombined := func(m manifest) bool { return combines && m.isOwn() && m.length <= combineBytesMax }
	var changed []manifest
	for _, m := range manifests {
		if isChanged[m.path] || (isCombined(m) && len(changed) < mergeInputsMax) {
			changed = append(changed, m)
		} else {
			out = append(out, m)
		}
	}
	slices.SortStableFunc(changed, func(a, b manifest) int { return cmp.Compare(b.sequence, a.sequence) })
	type class struct {
		spec, content int64
		alone         string
	}
	classOf := func(m manifest) class {
		if isCombined(m) {
			return class{m.spec, m.content, ""}
		}
		return class{alone: m.path}
	}
	for _, set := range groupBy(changed, classOf) {
		rewritten, err := t.rewriteManifests(ctx, s.snapshot, set, func(path string) bool { return removed[path] })
		if err != nil {
			return nil, err
		}
		for _, m := range rewritten {
			out = append(out, m.manifest)
		}
	}
	return out, nil
}
