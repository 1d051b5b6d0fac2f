package node

import (
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
)

// accessLog returns which requests the data plane logs, and where it writes their lines.
func (l *localNode) accessLog() dataplane.AccessLog {
	live := l.Live.Load().Log
	started := l.Config.Log // the file and the format need a restart
	lines := namedLog(l.logs.Requests, l.Config.Node)
	log := dataplane.AccessLog{
		Off:        live.Access.Off,
		ErrorsOnly: live.Access.ErrorsOnly,
		Ratio:      live.Access.Ratio,
		Slow:       live.Access.Slow,
		Log:        &lines,
	}
	if live.Level > zerolog.InfoLevel { // the level applies to standard error, but not to the file
		lines = zerolog.Nop()
		log.Off = log.Off || started.AccessFile == ""
	}
	switch {
	case started.AccessFormat == "combined":
		log.Combined = l.logs.Access
	case started.AccessFile != "" && l.logs.Access != nil:
		lines = namedLog(l.logs.Requests, l.Config.Node).Output(l.logs.Access)
	}
	return log
}
