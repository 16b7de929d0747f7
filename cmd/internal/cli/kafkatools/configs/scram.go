package configs

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// The range of iterations that brokers accept. The minimum is also the default.
const (
	iterationsMin = 4096
	iterationsMax = 16384
)

// mechanisms holds the name of each SCRAM mechanism, by its number in the protocol.
var mechanisms = [...]string{"UNKNOWN", "SCRAM-SHA-256", "SCRAM-SHA-512"}

func mechanismNumber(name string) int8 { return int8(slices.Index(mechanisms[:], name)) }

func isMechanism(name string) bool { return mechanismNumber(name) > 0 }

// describeCredentials prints the SCRAM credentials of the named users, or of all users.
func describeCredentials(c *tool.Call, client *adminclient.Client, names []string) error {
	req := &kmsg.DescribeUserSCRAMCredentialsRequest{}
	for _, name := range names {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	resp, err := adminclient.Send[*kmsg.DescribeUserSCRAMCredentialsResponse](client, adminclient.Any(), req)
	if err != nil {
		return err
	}
	for _, user := range resp.Results {
		var credentials []string
		for _, info := range user.CredentialInfos {
			name := mechanisms[0]
			if info.Mechanism > 0 && int(info.Mechanism) < len(mechanisms) {
				name = mechanisms[info.Mechanism]
			}
			credentials = append(credentials, fmt.Sprintf("%s=iterations=%d", name, info.Iterations))
		}
		if err := adminclient.CodeError(user.ErrorCode, user.ErrorMessage); err == nil {
			c.Printf("SCRAM credential configs for user-principal '%s' are %s\n", user.User, strings.Join(credentials, ", "))
		} else if !adminclient.Is(err, kerr.ResourceNotFound) {
			c.Printf("Error retrieving SCRAM credential configs for user-principal '%s': ExecutionException: %s\n", user.User, java.Describe(err))
		}
	}
	return adminclient.CodeError(resp.ErrorCode, resp.ErrorMessage)
}

func alterCredentials(client *adminclient.Client, user string, ch changes) error {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for _, mechanism := range ch.deleted {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: mechanismNumber(mechanism)})
	}
	for _, mechanism := range ch.added() {
		credential, err := newCredential(user, mechanism, ch.set[mechanism])
		if err != nil {
			return err
		}
		req.Upsertions = append(req.Upsertions, credential)
	}
	return client.Change(adminclient.Controller(), req)
}

// newCredential salts the password in a value such as "iterations=8192,password=secret". No error
// contains the password.
func newCredential(user, mechanism, value string) (kmsg.AlterUserSCRAMCredentialsRequestUpsertion, error) {
	credential := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: user, Mechanism: mechanismNumber(mechanism), Salt: []byte(rand.Text())}
	m := regexp.MustCompile(`^(?:iterations=(-?[0-9]{1,9}),)?password=(.+)$`).FindStringSubmatch(value)
	if m == nil {
		return credential, tool.Failf("Invalid credential property %s: expected [password=PASSWORD] or [iterations=N,password=PASSWORD]", mechanism)
	}
	iterations, _ := strconv.Atoi(cmp.Or(m[1], "-1"))
	switch {
	case iterations == -1:
		iterations = iterationsMin
	case iterations < iterationsMin:
		return credential, tool.Failf("Iterations %d is less than the minimum %d required for %s", iterations, iterationsMin, mechanism)
	case iterations > iterationsMax:
		return credential, tool.Failf("Iterations %d is more than the maximum %d allowed for %s", iterations, iterationsMax, mechanism)
	}
	hash := sha256.New
	if mechanism == "SCRAM-SHA-512" {
		hash = sha512.New
	}
	var err error
	credential.Iterations = int32(iterations)
	credential.SaltedPassword, err = pbkdf2.Key(hash, m[2], credential.Salt, iterations, hash().Size())
	return credential, err
}
