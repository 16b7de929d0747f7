// Package acls implements kafka-acls, which adds, removes and lists ACLs.
package acls

import (
	"bufio"
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-acls.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-acls", Class: "org.apache.kafka.tools.AclCommand", Summary: "Add, remove and list ACLs.", Run: run}
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.BootstrapController(), tool.CommandConfig().OptionalValue(),
		options.Flag("list", "list ACLs"),
		options.Flag("add", "add ACLs"),
		options.Flag("remove", "remove ACLs"),
		options.Flag("force", "remove ACLs without asking"),
		options.Flag("cluster", "select the cluster resource"),
		options.String("topic", "NAME", "select a topic, or * for all").Repeated(),
		options.String("group", "ID", "select a group, or * for all").Repeated(),
		options.String("transactional-id", "ID", "select a transactional ID, or * for all").Repeated(),
		options.String("delegation-token", "ID", "select a delegation token, or * for all").Repeated(),
		options.String("user-principal", "PRINCIPAL", "select a user as the owner of delegation tokens").Repeated(),
		options.String("resource-pattern-type", "TYPE", "literal or prefixed; --list and --remove also accept any and match").Default("literal"),
		options.String("operation", "NAME", "operation such as Read, Write or DescribeConfigs").Repeated().Default("All"),
		options.String("allow-principal", "TYPE:NAME", "principal to allow").Repeated(),
		options.String("deny-principal", "TYPE:NAME", "principal to deny").Repeated(),
		options.String("allow-host", "ADDRESS", "address from which the principals are allowed").Repeated().Default("*"),
		options.String("deny-host", "ADDRESS", "address from which the principals are denied").Repeated().Default("*"),
		options.String("principal", "TYPE:NAME", "list only the ACLs of this principal").Repeated().OptionalValue(),
		options.Flag("producer", "use the operations that a producer needs"),
		options.Flag("idempotent", "with --producer, add IdempotentWrite on the cluster"),
		options.Flag("consumer", "use the operations that a consumer needs"),
	}}
}

func check(c *tool.Call) error {
	return cmp.Or(
		options.Reject(c.Count("bootstrap-server", "bootstrap-controller") == 2, "Only one of --bootstrap-server or --bootstrap-controller must be specified"),
		options.Reject(!c.Has("bootstrap-server", "bootstrap-controller"), "One of --bootstrap-server or --bootstrap-controller must be specified"),
		options.Reject(c.Count("add", "remove", "list") != 1, "Command must include exactly one action: --list, --add, --remove. "),
		c.Exclude("list", "producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal"),
		c.Exclude("producer", "operation", "deny-principal", "deny-host"),
		c.Exclude("consumer", "operation", "deny-principal", "deny-host"),
		options.Reject(c.Has("principal") && !c.Has("list"), "The --principal option is only available if --list is set"),
		options.Reject(c.Has("producer") && !c.Has("topic"), "With --producer you must specify a --topic"),
		options.Reject(c.Has("idempotent") && !c.Has("producer"), "The --idempotent option is only available if --producer is set"),
		options.Reject(c.Has("consumer") && (c.Count("topic", "group") != 2 || !c.Has("producer") && c.Has("cluster", "transactional-id")),
			"With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified."),
	)
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	if err := check(c); err != nil {
		return err
	}
	action := list
	if c.Has("add") {
		action = add
	} else if c.Has("remove") {
		action = remove
	}
	client, err := c.Admin()
	if err == nil {
		err = action(c, client)
	}
	return c.Report("Error while executing ACL command: ", err)
}

// sorted returns the resources of a set in a stable order. Kafka's order varies between JVMs.
func sorted(set aclSet) []resource {
	return slices.SortedFunc(maps.Keys(set), func(a, b resource) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name), cmp.Compare(a.pattern, b.pattern))
	})
}

// lines formats entries with one on each line.
func lines(entries []entry) string {
	var all []string
	for _, e := range entries {
		all = append(all, "\t"+e.String())
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

// describe returns the ACLs that match one of the filters, or all ACLs if there is no filter.
func describe(client *adminclient.Client, filters ...resource) (aclSet, error) {
	if len(filters) == 0 {
		filters = []resource{{kind: kmsg.ACLResourceTypeAny, pattern: kmsg.ACLResourcePatternTypeAny}}
	}
	set := aclSet{}
	for _, f := range filters {
		req := &kmsg.DescribeACLsRequest{ResourceType: f.kind, ResourcePatternType: f.pattern, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
		if f.kind != kmsg.ACLResourceTypeAny {
			req.ResourceName = &f.name
		}
		resp, err := adminclient.Do[*kmsg.DescribeACLsResponse](client, adminclient.Any(), req)
		if err != nil {
			return nil, java.Future(err)
		}
		for _, r := range resp.Resources {
			for _, a := range r.ACLs {
				set.add(resource{r.ResourceType, r.ResourceName, r.ResourcePatternType}, entry{a.Principal, a.Host, a.Operation, a.PermissionType})
			}
		}
	}
	return set, nil
}

func list(c *tool.Call, client *adminclient.Client) error {
	filters, err := resources(c)
	names, namesErr := principals(c, "principal")
	if err := cmp.Or(err, namesErr); err != nil {
		return err
	}
	set, err := describe(client, filters...)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		names = []string{""}
	}
	for _, name := range names {
		if name != "" {
			c.Printf("ACLs for principal `%s`\n", name)
		}
		for _, r := range sorted(set) {
			if entries := slices.DeleteFunc(slices.Clone(set[r]), func(e entry) bool { return name != "" && e.principal != name }); len(entries) > 0 {
				c.Printf("Current ACLs for resource `%s`:\n%s\n\n", r, lines(entries))
			}
		}
	}
	return nil
}

func add(c *tool.Call, client *adminclient.Client) error {
	if p, err := patternType(c); err == nil && p != kmsg.ACLResourcePatternTypeLiteral && p != kmsg.ACLResourcePatternTypePrefixed {
		return options.Errorf("A '--resource-pattern-type' value of '%s' is not valid when adding acls.", p)
	}
	set, err := requested(c)
	if err != nil {
		return err
	}
	if !c.Has("allow-principal", "deny-principal") {
		return options.Errorf("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
	}
	for _, r := range sorted(set) {
		existing, err := describe(client, r)
		if err != nil {
			return err
		}
		var req kmsg.CreateACLsRequest
		var added []entry
		for _, e := range set[r] {
			if slices.Contains(existing[r], e) {
				c.Printf("Acl (pattern=%s, entry=%s) already exists.\n", r, e)
				continue
			}
			added = append(added, e)
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: r.kind, ResourceName: r.name, ResourcePatternType: r.pattern, Principal: e.principal, Host: e.host, Operation: e.operation, PermissionType: e.permission,
			})
		}
		if added == nil {
			continue
		}
		c.Printf("Adding ACLs for resource `%s`: \n %s\n\n", r, lines(added))
		if err := client.Change(adminclient.Controller(), &req); err != nil {
			return java.Future(err)
		}
	}
	return nil
}

func remove(c *tool.Call, client *adminclient.Client) error {
	set, err := requested(c)
	if err != nil {
		return err
	}
	in := bufio.NewReader(c.In)
	for _, r := range sorted(set) {
		filter := kmsg.DeleteACLsRequestFilter{ResourceType: r.kind, ResourceName: &r.name, ResourcePatternType: r.pattern, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
		req := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}}
		question := "Are you sure you want to delete all ACLs for resource filter `" + r.String() + "`? (y/n)"
		if len(set[r]) > 0 {
			question, req.Filters = "Are you sure you want to remove ACLs: \n "+lines(set[r])+"\n from resource filter `"+r.String()+"`? (y/n)", nil
		}
		for _, e := range set[r] {
			filter.Principal, filter.Host, filter.Operation, filter.PermissionType = &e.principal, &e.host, e.operation, e.permission
			req.Filters = append(req.Filters, filter)
		}
		if !c.Has("force") {
			c.Println(question)
			reply, err := in.ReadString('\n')
			if err != nil && reply == "" {
				return errors.New("the standard input has no confirmation: use --force to remove ACLs from a script")
			}
			if !strings.EqualFold(strings.TrimSpace(reply), "y") {
				continue
			}
		}
		if err := client.Change(adminclient.Controller(), req); err != nil {
			return java.Future(err)
		}
	}
	return nil
}
