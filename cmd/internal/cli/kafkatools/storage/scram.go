package storage

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// The range of SCRAM iteration counts that Kafka accepts.
const (
	iterationsMin = 4096
	iterationsMax = 16384
)

// parseUsers parses the values of --add-scram. A later credential replaces an earlier one.
func parseUsers(args []string) (users []broker.InitialUser, err error) {
	for _, arg := range args {
		u, err := parseUser(strings.TrimSpace(arg))
		if err != nil {
			return nil, err
		}
		users = append(slices.DeleteFunc(users, func(o broker.InitialUser) bool { return o.Name == u.Name && o.Mechanism == u.Mechanism }), u)
	}
	return users, nil
}

// parseUser parses MECHANISM=[name=…,password=…]. Errors never include a password.
func parseUser(arg string) (u broker.InitialUser, err error) {
	mechanism, list, found := strings.Cut(arg, "=")
	u.Mechanism = int8(slices.Index([]string{sasl.ScramSHA256, sasl.ScramSHA512}, mechanism) + 1)
	switch {
	case !found:
		return u, errors.New("invalid value for --add-scram: must be MECHANISM=[name=USER,password=PASSWORD]")
	case u.Mechanism == 0:
		return u, tool.Failf("The add-scram mechanism %s is not supported.", mechanism)
	case !strings.HasPrefix(list, "["):
		return u, tool.Failf("Expected configuration string to start with [")
	case !strings.HasSuffix(list, "]"):
		return u, tool.Failf("Expected configuration string to end with ]")
	}
	parts := map[string]string{}
	for part := range strings.SplitSeq(list[1:len(list)-1], ",") {
		name, value, found := strings.Cut(part, "=")
		if !found {
			return u, errors.New("invalid value for --add-scram: each component must be NAME=VALUE, and a password cannot contain a comma")
		}
		if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
			value = value[1 : len(value)-1]
		}
		parts[strings.TrimSpace(name)] = value
	}
	return u, fillUser(&u, mechanism, parts)
}

func fillUser(u *broker.InitialUser, mechanism string, parts map[string]string) (err error) {
	take := func(name string) string { defer delete(parts, name); return parts[name] }
	name, password, salt, salted, count := take("name"), take("password"), take("salt"), take("saltedpassword"), take("iterations")
	iterations, countErr := strconv.Atoi(cmp.Or(count, strconv.Itoa(iterationsMin)))
	saltBytes, saltErr := base64.StdEncoding.DecodeString(salt)
	saltedBytes, saltedErr := base64.StdEncoding.DecodeString(salted)
	size := []int{1: sha256.Size, 2: sha512.Size}[u.Mechanism]
	switch {
	case name == "":
		return tool.Failf("You must supply 'name' to add-scram")
	case saltErr != nil:
		return tool.Failf("Failed to decode given salt: %s", salt)
	case countErr != nil:
		return tool.Failf("Failed to parse iterations count: %s", count)
	case password == "" && salted == "":
		return tool.Failf("You must supply one of 'password' or 'saltedpassword' to add-scram")
	case salted != "" && salt == "":
		return tool.Failf("You must supply 'salt' with 'saltedpassword' to add-scram")
	case salted != "" && (saltedErr != nil || len(saltedBytes) != size):
		return fmt.Errorf("invalid saltedpassword for %s: must be %d bytes in base64", name, size)
	case len(parts) > 0:
		return tool.Failf("Unknown SCRAM configurations: %s", strings.Join(slices.Sorted(maps.Keys(parts)), ", "))
	case iterations < iterationsMin:
		return tool.Failf("The 'iterations' value must be >= %d for add-scram using %s", iterationsMin, strings.ReplaceAll(mechanism, "-", "_"))
	case iterations > iterationsMax:
		return tool.Failf("The 'iterations' value must be <= %d for add-scram using %s", iterationsMax, strings.ReplaceAll(mechanism, "-", "_"))
	}
	if salt == "" {
		saltBytes = []byte(rand.Text())
	}
	if salted == "" {
		saltedBytes, err = sasl.Salted(mechanism, password, saltBytes, iterations)
	}
	u.Name, u.Iterations, u.Salt, u.SaltedPassword = name, int32(iterations), saltBytes, saltedBytes
	return err
}
