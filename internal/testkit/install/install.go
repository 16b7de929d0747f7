package install

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Jars returns a directory with the dependencies of the Maven project tests/peers/java/PROJECT.
func Jars(root, project string) (string, error) {
	projects := filepath.Join(root, "tests", "peers", "java")
	pom := filepath.Join(projects, project, "pom.xml")
	own, ownErr := os.ReadFile(pom)
	parent, parentErr := os.ReadFile(filepath.Join(projects, "pom.xml"))
	if err := errors.Join(ownErr, parentErr); err != nil {
		return "", err
	}
	return once(root, "java-"+project, string(own)+string(parent), func(dir string) error {
		return run("mvn", "-q", "-B", "-f", pom, "validate", "dependency:copy-dependencies", "-DoutputDirectory="+dir)
	})
}

// Python returns the interpreter of a virtual environment that has the packages.
func Python(root, name string, packages ...string) (string, error) {
	// An environment works only with the interpreter that has created it.
	base, err := exec.Command("python3", "-c", "import sys; print(sys.executable, sys.version)").Output()
	if err != nil {
		return "", fmt.Errorf("run python3: %w", err)
	}
	const python = "bin/python"
	dir, err := once(root, name, string(base)+strings.Join(packages, " "), func(dir string) error {
		if err := run("python3", "-m", "venv", dir); err != nil {
			return err
		}
		args := []string{"-m", "pip", "install", "-q", "--no-compile", "--only-binary", ":all:"}
		return run(filepath.Join(dir, python), append(args, packages...)...)
	})
	return filepath.Join(dir, python), err
}

// NPM returns a directory whose node_modules has the packages.
func NPM(root, name string, packages ...string) (string, error) {
	return once(root, name, strings.Join(packages, " "), func(dir string) error {
		args := []string{"install", "--prefix", dir, "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline"}
		return run("npm", append(args, packages...)...)
	})
}

// once calls fill with an empty directory, unless an earlier call with the same version has succeeded.
func once(root, name, version string, fill func(dir string) error) (string, error) {
	dir, err := filepath.Abs(filepath.Join(root, "bin", "peers", name))
	if err != nil {
		return "", err
	}
	marker := filepath.Join(dir, "complete")
	return dir, Locked(dir, func() error {
		if installed, err := os.ReadFile(marker); err == nil && string(installed) == version {
			return nil
		}
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
			return err
		}
		if err := fill(dir); err != nil {
			return fmt.Errorf("install %s: %w", name, err)
		}
		return os.WriteFile(marker, []byte(version), 0o644)
	})
}

// Locked calls write while no other caller in any process does so for the same path.
func Locked(path string, write func() error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", path, err)
	}
	return write()
}

// run returns an error of one line, which fits the list of skipped tests.
func run(program string, args ...string) error {
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %.1000s", program, err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}
