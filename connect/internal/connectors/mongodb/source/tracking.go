package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
)

// scopeDigest identifies the scope of the stream.
func (p *plan) scopeDigest() digest { return digest(hash([]byte(p.scope()))) }

// stagesDigest identifies the user's stages and queries that select the documents of a collection.
func (p *plan) stagesDigest(namespace string) short {
	return short(hash(slices.Concat(slices.Concat(p.copyStages(namespace, nil), p.userPipeline)...)))
}

// reconcile compares the server's collections with the ledger. It starts a copy of those that the topics
// lack, and reports those that the connector cannot deliver.
func (t *task) reconcile(ctx context.Context) error {
	renamed, searched, err := t.findRenames(ctx)
	if err != nil {
		return fmt.Errorf("cannot search for renamed collections: %w", err)
	}
	now, err := clusterTime(ctx, t.conn)
	if err != nil {
		return err
	}
	var listed []sighting
	kinds := map[string]string{}
	_, err = t.collections(ctx, t.conn, t.captures, func(name string, info bson.Doc) {
		kinds[name] = info.Get("type").Text()
		if kinds[name] != "collection" {
			return
		}
		s := sighting{namespace: name, stages: t.stagesDigest(name), copied: t.copies && t.wantsCopy(name)}
		s.renamed = renamed[name]
		if uuid := info.Get("info", "uuid").Bytes(); uuid != nil {
			s.uuid = digest(hash(uuid))
		}
		listed = append(listed, s)
	})
	if err != nil {
		return fmt.Errorf("cannot list the collections: %w", err)
	}
	t.reportAbsent(kinds)
	t.notices.keep(func(n notice) bool { return n.Collection == "" || t.captures(n.Collection) })
	t.unsaved = t.unsaved || (t.hidesEvents && searched != t.at.renames)
	t.reconciled, t.at.renames = true, searched
	if len(listed) > ledgerMax {
		t.ledger = nil
		t.ReportProblem("ledger", fmt.Sprintf("the connector captures more than %d collections, so it does not copy those that are renamed or added to its filter", ledgerMax))
		return nil
	}
	err = t.awaitRenames(ctx, listed)
	if err != nil {
		return fmt.Errorf("cannot search for renamed collections: %w", err)
	}
	before := t.ledger
	next, changed := before.reconcile(t.scopeDigest(), digest(hash(t.nameStage)), listed, &t.at)
	t.ledger, t.unsaved = next, t.unsaved || before == nil || before.text() != next.text()
	maps.DeleteFunc(t.replacedAt, func(_ string, at int64) bool { return at <= searched })
	for _, name := range changed.replaced {
		t.replacedAt[name] = now // its copy follows the earlier renames
		t.announce(name, "was dropped, renamed, restored or resharded, and MongoDB has reported no deletes for its former documents")
	}
	for _, name := range changed.returned {
		t.announce(name, "was outside the connector's filter for a while, so its topic lacks the deletes of that time")
	}
	for _, name := range changed.created {
		t.created[name] = true
	}
	for _, name := range changed.refiltered {
		t.announce(name, "was copied with another query or pipeline, so its topic lacks the documents that only the new one selects")
	}
	if !t.at.copying && slices.ContainsFunc(listed, func(s sighting) bool { return next.isPending(s.namespace) }) {
		t.Logger.Info("copying the collections that were renamed, replaced or added to the filter")
		t.stream.Close()
		t.stream, t.split, t.at.copying, t.unsaved = nil, nil, true, true
		t.at.truncates = changed.returned != nil
	}
	return nil
}

// reportAbsent reports the collections that the user has listed, and that have no change events. kinds
// holds the type of each captured name.
func (t *task) reportAbsent(kinds map[string]string) {
	var texts []string
	for _, want := range t.listed {
		matched, other := false, ""
		for name, kind := range kinds { //det:ok computes a disjunction and a maximum
			if want.pattern.MatchString(name) {
				matched, other = matched || kind == "collection", max(other, name)
			}
		}
		if !matched && kinds[other] == "view" {
			texts = append(texts, fmt.Sprintf("%s is not captured, because MongoDB has no change events for a view", other))
		} else if other == "" {
			texts = append(texts, fmt.Sprintf("%s is not captured, because no such collection exists within the connector's scope and filters", want.text))
		}
	}
	t.awaits = texts != nil
	for name, kind := range kinds { //det:ok sorted below
		if kind == "timeseries" {
			texts = append(texts, fmt.Sprintf("%s is not captured, because MongoDB has no change events for a time series collection", name))
		}
	}
	slices.Sort(texts)
	t.ReportProblem("absent", strings.Join(texts[:min(len(texts), noticesMax)], "; "))
}

// track updates the ledger for an event. MongoDB reports no event for each document of a collection that
// is dropped or renamed.
func (t *task) track(e *event) {
	switch e.operation {
	case "drop":
		t.announceRemoval(e, "dropped")
		t.forget(e.namespace)
	case "rename":
		t.announceRemoval(e, "renamed to "+e.target())
		t.forget(e.namespace)
		t.adopt(e.target(), e.namespace, e.truncatesTarget)
	case "insert":
		if t.ledger == nil || e.namespace == t.lastInserted {
			return
		}
		t.lastInserted = e.namespace
		delete(t.created, e.namespace)
		if old, known := t.ledger.get(e.namespace); (!known || old.state == retired) && t.tracks(e.namespace) {
			t.ledger.set(e.namespace, entry{stages: t.stagesDigest(e.namespace)})
			t.reconciled = t.reconciled && !t.awaits && len(t.ledger.entries) <= ledgerMax
		}
	}
}

// tracks reports whether a collection is captured.
func (t *task) tracks(namespace string) bool {
	database, collection := client.SplitNamespace(namespace)
	inScope := (t.database == "" || t.database == database) && (t.collection == "" || t.collection == collection)
	return inScope && !isTemporary(namespace) && t.captures(namespace)
}

// isTemporary reports whether a command such as $out fills a collection in order to rename it.
func isTemporary(namespace string) bool {
	_, collection := client.SplitNamespace(namespace)
	isRenamed := strings.HasPrefix(collection, "tmp") && strings.HasSuffix(collection, ".renameCollection")
	return isRenamed || strings.HasPrefix(collection, "tmp.agg_out.")
}

func (t *task) announceRemoval(e *event, how string) {
	if e.truncates {
		t.withdraw(e.namespace)
	} else if t.tracks(e.namespace) {
		t.announce(e.namespace, "was "+how+", and MongoDB reports no deletes for its documents")
	}
}

func (t *task) forget(namespace string) {
	if !t.tracks(namespace) {
		return
	}
	if t.ledger != nil {
		t.ledger.remove(namespace)
	}
	delete(t.created, namespace)
	t.lastInserted, t.reconciled = "", t.reconciled && t.listed == nil
}

// adopt schedules the copy of a collection that has received a captured name. truncated is set if a truncate
// has removed the former documents.
func (t *task) adopt(namespace, from string, truncated bool) {
	if !t.tracks(namespace) {
		return
	}
	e, replaces := entry{stages: t.stagesDigest(namespace)}, t.replaces(namespace)
	if t.ledger != nil {
		if t.copies && t.wantsCopy(namespace) {
			e.state = pending
		}
		t.ledger.set(namespace, e)
	}
	if e.state != pending {
		t.announce(namespace, "was renamed from "+from+", and the configuration requests no copy of its documents")
	} else if truncated {
		t.withdraw(namespace)
	} else if replaces {
		t.announce(namespace, "was replaced by "+from+", and MongoDB reports no deletes for its former documents")
	}
	delete(t.created, namespace)
	t.reconciled, t.unsaved = false, true
}
