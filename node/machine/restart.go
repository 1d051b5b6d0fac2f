package machine

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// RestartCommand returns the command that restarts this process, by how it was started. After kill PID
// somebody has to start it again.
func RestartCommand() string {
	host, _ := os.Hostname()
	return restartCommand(os.DirFS("/"), os.Getenv, os.Getpid(), os.Getppid(), host)
}

func restartCommand(root fs.FS, getenv func(string) string, pid, parent int, host string) string {
	unit := systemdUnit(root)
	switch container := containerID(root); {
	case pid == 1 && getenv("KUBERNETES_SERVICE_HOST") != "":
		return "kubectl delete pod " + host
	case pid == 1 && container != "":
		if _, err := fs.Stat(root, "run/.containerenv"); err == nil {
			return "podman restart -t 60 " + container
		}
		return "docker restart -t 60 " + container
	case parent == 1 && unit != "" && getenv("INVOCATION_ID") != "":
		return "systemctl restart " + unit
	}
	return "kill " + strconv.Itoa(pid)
}

// systemdUnit returns the service that this process belongs to, without its suffix; empty if there is none.
func systemdUnit(root fs.FS) string {
	for _, group := range cgroups(root) {
		if unit, ok := strings.CutSuffix(path.Base(group), ".service"); ok {
			return unit
		}
	}
	return ""
}

// containerID returns the id of the container that this process runs in, by the files that Docker and Podman
// mount there; empty if there is none.
func containerID(root fs.FS) string {
	mounts := readText(root, "proc/self/mountinfo")
	id := regexp.MustCompile(`containers/([0-9a-f]{12})[0-9a-f]{52}/`).FindStringSubmatch(mounts)
	if id == nil {
		return ""
	}
	return id[1]
}
