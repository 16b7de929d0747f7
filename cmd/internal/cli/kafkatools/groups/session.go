package groups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// missing is the text of a cell that has no value.
const missing = "-"

// flavor holds what distinguishes the tools for consumer, share and streams groups.
type flavor struct {
	noun   string // "consumer", "share" or "streams"
	states []string
	// includes reports whether a group belongs to the tool.
	includes func(adminclient.GroupListing) bool
	// failureStatus is the exit status after a failed request. It is 0 for two of Kafka's tools.
	failureStatus tool.Exit
}

// session is one run of a tool for one flavor of groups.
type session struct {
	*tool.Call
	flavor
	client *adminclient.Client
}

// commonOptions returns the options that all flavors have.
func commonOptions() []options.Option {
	return []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.Flag("list", "list groups"),
		options.Flag("describe", "show the offsets, the members or the state of groups"),
		options.Flag("delete", "delete groups that have no members"),
		options.Flag("reset-offsets", "change the offsets of groups that have no members"),
		options.Flag("delete-offsets", "delete offsets of one group"),
		options.String("group", "ID", "select a group").Repeated(),
		options.Flag("all-groups", "select all groups"),
		options.Flag("members", "describe the members").Needs("describe"),
		options.Flag("offsets", "describe the offsets, which is the default").Needs("describe"),
		options.String("state", "STATE,...", "describe the state; with --list, show and optionally select states").OptionalValue().Needs("describe", "list"),
		options.Flag("verbose", "add epochs and assignments to the description").Needs("describe"),
		options.Flag("dry-run", "print the new offsets without changing them"),
		options.Flag("execute", "change the offsets"),
		options.Long("timeout", "MS", "maximum time for each request").Default("30000"),
	}
}

// checkDescribe checks the options of --describe.
func checkDescribe(c *tool.Call) error {
	if !c.Has("describe") {
		return nil
	}
	return cmp.Or(
		needsGroups(c, "describe"),
		options.Reject(c.Count("members", "offsets", "state") > 1, "Option [describe] takes at most one of these options: [members], [offsets], [state]"),
		options.Reject(len(c.Strings("state")) > 0, "Option [describe] does not take a value for [state]"),
	)
}

func needsGroups(c *tool.Call, action string) error {
	return options.Reject(c.Has(action) && !c.Has("group", "all-groups"), "Option [%s] takes one of these options: [all-groups], [group]", action)
}

// checkMode checks --dry-run and --execute. If required is true, a reset needs one of them.
func checkMode(c *tool.Call, required bool) error {
	if !c.Has("reset-offsets") {
		return nil
	}
	return cmp.Or(
		options.Reject(c.Count("dry-run", "execute") == 2, "Option [reset-offsets] only accepts one of [execute] and [dry-run]"),
		options.Reject(required && !c.Has("dry-run", "execute"), "Option [reset-offsets] takes the option: [execute] or [dry-run]"),
	)
}

// oneGroup rejects a second --group for the given actions.
func oneGroup(c *tool.Call, actions ...string) error {
	return options.Reject(c.Has(actions...) && len(c.Strings("group")) > 1, "Found multiple arguments for option group, but you asked for only one")
}

func countActions(c *tool.Call) int {
	return c.Count("list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex")
}

// run connects and calls action. It reports a failure as Kafka's tools do.
func (f flavor) run(c *tool.Call, action func(*session) error) error {
	client, err := c.Admin()
	if err == nil {
		client.SetTimeout(time.Duration(c.Long("timeout")) * time.Millisecond)
		err = action(&session{c, f, client})
	}
	if tool.IsFinal(err) {
		return err
	}
	c.Printf("\nError: Executing %s group command failed due to %v\n", f.noun, err)
	c.Warnf("%s", tool.Sentence(err))
	return f.failureStatus
}

// rethrown returns err as it appears after Java code has wrapped the failure of a future.
func rethrown(err error) error { return java.Future(java.Future(err)) }

// printError prints a failure that does not end the run.
func (s *session) printError(format string, args ...any) {
	s.Printf("\nError: %s\n", fmt.Sprintf(format, args...))
}

// title returns the noun of the flavor with a capital letter.
func (f flavor) title() string { return strings.ToUpper(f.noun[:1]) + f.noun[1:] }

// selected returns the groups that --group or --all-groups selects.
func (s *session) selected() (ids []string, err error) {
	if !s.Has("all-groups", "list") {
		return java.Distinct(s.Strings("group")), nil
	}
	groups, err := listGroups(s.client, s.includes)
	for _, g := range groups {
		ids = append(ids, g.ID)
	}
	return ids, rethrown(err)
}

// parseNames parses a list of states or types. An empty list selects all of them.
func parseNames(list, noun, plural string, valid []string) (func(string) bool, error) {
	if list == "" {
		return func(string) bool { return true }, nil
	}
	var names []string
	for _, text := range java.Split(list, ",") {
		names = append(names, canonical(text, valid...))
	}
	return func(name string) bool { return slices.Contains(names, name) },
		options.Reject(slices.Contains(names, ""), "Invalid %s list '%s'. Valid %s are: %s", noun, list, plural, strings.Join(valid, ", "))
}

// list prints the groups. Only the consumer flavor has --type.
func (s *session) list() error {
	if !s.Has("state", "type") {
		ids, err := s.selected()
		for _, id := range ids {
			s.Println(id)
		}
		return err
	}
	hasType, typeErr := parseNames(s.String("type"), "types", "types", []string{consumerType, classicType})
	hasState, stateErr := parseNames(s.String("state"), "state", "states", s.states)
	if err := cmp.Or(typeErr, stateErr); err != nil {
		return err
	}
	groups, err := listGroups(s.client, func(g adminclient.GroupListing) bool {
		return s.includes(g) && hasType(cmp.Or(g.Type, classicType)) && hasState(g.State)
	})
	if err != nil {
		return java.Future(err)
	}
	table := tool.Table{Columns: []tool.Column{tool.Growing("GROUP", 15), tool.Fixed("TYPE", 20).If(s.Has("type")), tool.Fixed("STATE", 0)}}
	padding := ""
	if s.noun == "consumer" {
		padding = strings.Repeat(" ", 10)
		table.Columns[0].Width, table.Columns[2] = 25, tool.Fixed("STATE", 20).If(s.Has("state"))
	}
	for _, g := range groups {
		table.Add(g.ID+padding, cmp.Or(g.Type, "Unknown"), cmp.Or(g.State, "Unknown"))
	}
	s.Printf("%s", &table)
	return nil
}

// deleteGroups deletes each group for which check returns nil, prints the outcome, and returns the
// deleted groups.
func (s *session) deleteGroups(ids []string, check func(id string) error) (deleted []string) {
	var failed []string
	reasons := map[string]error{}
	for _, id := range ids {
		if reasons[id] = check(id); reasons[id] == nil {
			reasons[id] = s.client.DeleteGroup(id)
		}
		if reasons[id] == nil {
			deleted = append(deleted, id)
		} else {
			failed = append(failed, id)
		}
	}
	deleted = java.Strings(deleted)
	names, end := quoted(deleted), ""
	if s.noun == "streams" {
		names, end = cmp.Or(names, "''"), "."
	}
	if len(failed) == 0 {
		s.Printf("Deletion of requested %s groups (%s) was successful.\n", s.noun, names)
		return deleted
	}
	s.printError("Deletion of some %s groups failed:", s.noun)
	for _, id := range java.Strings(failed) {
		s.Printf("* Group '%s' could not be deleted due to: %s\n", id, java.Describe(reasons[id]))
	}
	if len(deleted) > 0 {
		s.Printf("\nThese %s groups were deleted successfully: %s%s\n", s.noun, names, end)
	}
	return deleted
}

func quoted(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "'" + strings.Join(names, "', '") + "'"
}

// emptyGroupCheck returns a check for deleteGroups that accepts only empty groups of the flavor.
func (s *session) emptyGroupCheck(notListed string) (func(string) error, error) {
	groups, err := listGroups(s.client, s.includes)
	return func(id string) error {
		switch i := slices.IndexFunc(groups, func(g adminclient.GroupListing) bool { return g.ID == id }); {
		case i < 0:
			return java.Errorf(java.IllegalArgument, "Group '%s' %s.", id, notListed)
		case groups[i].State == "Dead":
			return java.Errorf(java.IllegalState, "%s group '%s' group state is DEAD.", s.title(), id)
		case groups[i].State != "Empty":
			return &adminclient.Error{Code: kerr.NonEmptyGroup, Message: fmt.Sprintf("%s group '%s' is not EMPTY.", s.title(), id)}
		}
		return nil
	}, rethrown(err)
}

// coordinator formats the coordinator of a group. The gap precedes the node ID.
func (s *session) coordinator(group, gap string) (string, error) {
	node, err := s.client.Coordinator(adminclient.GroupCoordinator(group))
	return fmt.Sprintf("%s:%d%s(%d)", node.Host, node.Port, gap, node.ID), java.Future(err)
}

// formatAssignment formats partitions as "a:0,1;b:2".
func formatAssignment(partitions []adminclient.Partition) string {
	var topics []string
	for topic, indexes := range adminclient.ByTopic(partitions) {
		topics = append(topics, topic+":"+java.Join(indexes, ","))
	}
	slices.Sort(topics)
	return strings.Join(topics, ";")
}

// optional formats a number that is absent if it is negative.
func optional[N int32 | int64](n N) string {
	if n < 0 {
		return missing
	}
	return fmt.Sprint(n)
}
