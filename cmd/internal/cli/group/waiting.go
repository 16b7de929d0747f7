package group

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// printWaiting prints the records for which other records of the same key wait.
func printWaiting(a *clikit.App, groups []admin.Group) error {
	headings := []string{
		"TOPIC", "PARTITION", "OFFSET", "STATE", "DELIVERIES", "WAITING", "CLIENT-ID", "MEMBER-ID", "KEY",
	}
	for i := range groups {
		printSummary(a, groups, i)
		rows, notes := waitingIn(&groups[i])
		if len(rows) > 0 {
			if err := a.Table(headings, rows); err != nil {
				return err
			}
		}
		for _, note := range notes {
			a.Printlnf("%s", note)
		}
	}
	return nil
}

// waitingIn returns a row for each blocking record, and notes on what the rows do not show.
func waitingIn(g *admin.Group) (rows [][]string, notes []string) {
	if g.Type != groupinfo.Share {
		return nil, []string{"only the records of a share group can wait for their keys"}
	}
	clients, ordered := map[string]string{}, false
	for _, m := range g.Members {
		clients[m.MemberID] = m.ClientID
	}
	for _, o := range g.Offsets {
		name := fmt.Sprintf("%s-%d", o.Topic, o.Partition)
		if o.InFlight == nil {
			notes = append(notes, name+" is unknown, because its leader has not reported its records")
			continue
		}
		if o.InFlight.Order == nil {
			continue
		}
		ordered = true
		for _, b := range o.InFlight.Order.Blockers {
			rows = append(rows, []string{
				o.Topic, clikit.Itoa(o.Partition), clikit.Itoa(b.Offset), b.State, clikit.Itoa(b.Deliveries),
				clikit.Itoa(b.Waiting), clients[b.Member], b.Member, keyText(b.Key),
			})
		}
		notes = append(notes, orderNotes(name, o.InFlight.Order)...)
	}
	switch {
	case len(rows)+len(notes) > 0:
	case ordered:
		notes = []string{"no record waits for its key"}
	default:
		notes = []string{"no record waits: the group does not have moldau.share.order=key, or no member is fetching"}
	}
	return rows, notes
}

// orderNotes describes the waiting records of a partition that have no row, and its limit.
func orderNotes(name string, o *shareapi.Order) (notes []string) {
	unlisted := o.Waiting
	for _, b := range o.Blockers {
		unlisted -= b.Waiting
	}
	if unlisted > 0 {
		notes = append(notes, name+" has "+clikit.Count(int(unlisted), "waiting record")+" for other keys")
	}
	if o.Limit == "" {
		return notes
	}
	cause := map[string]string{
		shareapi.LimitWaiting:   fmt.Sprintf("it has reached moldau.share.order.waiting.max (%d)", o.WaitingMax),
		shareapi.LimitState:     "it has too many incomplete records",
		shareapi.LimitMalformed: "the keys of a malformed batch are unknown",
	}[o.Limit]
	stalled := (time.Duration(o.StalledMs) * time.Millisecond).Round(time.Second)
	const format = "%s has admitted no new record for %s, because %s"
	return append(notes, fmt.Sprintf(format, name, stalled, cmp.Or(cause, o.Limit)))
}

// keyText quotes a key, because it can contain any bytes. It returns "" for an unknown key.
func keyText(key []byte) string {
	switch {
	case key == nil:
		return ""
	case len(key) >= shareapi.KeyBytesMax:
		return strconv.Quote(string(key)) + "…"
	}
	return strconv.Quote(string(key))
}
