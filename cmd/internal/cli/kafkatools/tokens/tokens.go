// Package tokens implements kafka-delegation-tokens, which manages delegation tokens.
package tokens

import (
	"cmp"
	"encoding/base64"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-delegation-tokens.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-delegation-tokens", Class: "org.apache.kafka.tools.DelegationTokenCommand", Summary: "Create, renew, expire and describe delegation tokens.", Run: run}
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.Flag("create", "create a token"),
		options.Flag("renew", "extend the validity of a token"),
		options.Flag("expire", "shorten or end the validity of a token"),
		options.Flag("describe", "list tokens"),
		options.String("owner-principal", "TYPE:NAME", "owner of the token").Repeated(),
		options.String("renewer-principal", "TYPE:NAME", "principal that may renew the token").Repeated(),
		options.String("hmac", "HMAC", "secret of the token, in base64"),
		options.Long("max-life-time-period", "MS", "maximum lifetime, or -1 for the broker's default"),
		options.Long("renew-time-period", "MS", "time until the token expires, or -1 for the broker's default"),
		options.Long("expiry-time-period", "MS", "time until the token expires, or -1 to delete it"),
	}}
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	action, required := describe, []string{"bootstrap-server", "command-config"}
	switch {
	case c.Has("create"):
		action, required = create, append(required, "max-life-time-period")
	case c.Has("renew"):
		action, required = setExpiry, append(required, "hmac", "renew-time-period")
	case c.Has("expire"):
		action, required = setExpiry, append(required, "hmac", "expiry-time-period")
	}
	err := cmp.Or(
		options.Reject(c.Count("create", "renew", "expire", "describe") != 1, "Command must include exactly one action: --create, --renew, --expire or --describe"),
		c.Require(required...),
		c.Exclude("create", "hmac", "renew-time-period", "expiry-time-period"),
		c.Exclude("renew", "renewer-principal", "max-life-time-period", "expiry-time-period", "owner-principal"),
		c.Exclude("expire", "max-life-time-period", "renew-time-period", "owner-principal"),
		c.Exclude("describe", "renew-time-period", "max-life-time-period", "hmac", "expiry-time-period"),
	)
	if err != nil {
		return err
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	return action(c, client)
}

type principal struct{ kind, name string }

func (p principal) String() string { return p.kind + ":" + p.name }

func principals(c *tool.Call, option string) (all []principal, err error) {
	for _, text := range c.Strings(option) {
		kind, name, err := tool.ParsePrincipal(text)
		if err != nil {
			return nil, err
		}
		all = append(all, principal{kind, name})
	}
	return all, nil
}

func create(c *tool.Call, client *adminclient.Client) error {
	renewers, err := principals(c, "renewer-principal")
	owners, ownersErr := principals(c, "owner-principal")
	if err := cmp.Or(err, ownersErr); err != nil {
		return err
	}
	req := &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: c.Long("max-life-time-period")}
	c.Printf("Calling create token operation with renewers :%s , max-life-time-period :%d\n", java.List(renewers), req.MaxLifetimeMillis)
	var token kmsg.DescribeDelegationTokenResponseTokenDetail
	for _, p := range renewers {
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: p.kind, PrincipalName: p.name})
		token.Renewers = append(token.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: p.kind, PrincipalName: p.name})
	}
	if len(owners) > 0 {
		req.OwnerPrincipalType, req.OwnerPrincipalName = &owners[0].kind, &owners[0].name
	}
	resp, err := adminclient.Do[*kmsg.CreateDelegationTokenResponse](client, adminclient.Any(), adminclient.AtLeastIf(len(owners) > 0, 3, req))
	if err != nil {
		return err
	}
	token.TokenID, token.HMAC, token.PrincipalType, token.PrincipalName = resp.TokenID, resp.HMAC, resp.PrincipalType, resp.PrincipalName
	token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName = resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName
	token.IssueTimestamp, token.ExpiryTimestamp, token.MaxTimestamp = resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp
	c.Printf("Created delegation token with tokenId : %s\n", token.TokenID)
	printTokens(c, token)
	return nil
}

func setExpiry(c *tool.Call, client *adminclient.Client) error {
	verb, period := "expire", c.Long("expiry-time-period")
	if c.Has("renew") {
		verb, period = "renew", c.Long("renew-time-period")
	}
	c.Printf("Calling %s token operation with hmac :%s , %[1]s-time-period :%[3]d\n", verb, c.String("hmac"), period)
	hmac, err := base64.StdEncoding.DecodeString(c.String("hmac"))
	if err != nil {
		return errors.New("invalid value for --hmac: must be base64")
	}
	var req kmsg.Request = &kmsg.ExpireDelegationTokenRequest{HMAC: hmac, ExpiryPeriodMillis: period}
	if c.Has("renew") {
		req = &kmsg.RenewDelegationTokenRequest{HMAC: hmac, RenewTimeMillis: period}
	}
	resp, err := adminclient.Do[kmsg.Response](client, adminclient.Any(), req)
	if err != nil {
		return err
	}
	var expiry int64
	switch resp := resp.(type) {
	case *kmsg.ExpireDelegationTokenResponse:
		expiry = resp.ExpiryTimestamp
	case *kmsg.RenewDelegationTokenResponse:
		expiry = resp.ExpiryTimestamp
	}
	c.Printf("Completed %s operation. New expiry date : %s", verb, date(expiry))
	return nil
}

func describe(c *tool.Call, client *adminclient.Client) error {
	owners, err := principals(c, "owner-principal")
	if err != nil {
		return err
	}
	req := &kmsg.DescribeDelegationTokenRequest{}
	for _, p := range owners {
		req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: p.kind, PrincipalName: p.name})
	}
	if len(owners) == 0 {
		c.Println("Calling describe token operation for current user.")
	} else {
		c.Printf("Calling describe token operation for owners: %s\n", java.List(owners))
	}
	resp, err := adminclient.Do[*kmsg.DescribeDelegationTokenResponse](client, adminclient.Any(), req)
	if err != nil {
		return err
	}
	c.Printf("Total number of tokens : %d", len(resp.TokenDetails))
	printTokens(c, resp.TokenDetails...)
	return nil
}

func printTokens(c *tool.Call, tokens ...kmsg.DescribeDelegationTokenResponseTokenDetail) {
	const format = "\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n"
	c.Printf(format, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE")
	for _, t := range tokens {
		var renewers []principal
		for _, r := range t.Renewers {
			renewers = append(renewers, principal{r.PrincipalType, r.PrincipalName})
		}
		c.Printf(format, t.TokenID, base64.StdEncoding.EncodeToString(t.HMAC), principal{t.PrincipalType, t.PrincipalName},
			principal{t.TokenRequesterPrincipalType, t.TokenRequesterPrincipalName}, java.List(renewers), date(t.IssueTimestamp), date(t.ExpiryTimestamp), date(t.MaxTimestamp))
	}
}

// date formats a timestamp in the local time zone.
func date(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04") }
