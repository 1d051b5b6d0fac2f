package staticfiles

import (
	"cmp"
	"path"
	"strings"
)

// mediaTypes are a route's own media types, by lower-case extension or by the name of a file in the directory.
type mediaTypes struct{ byExtension, byName map[string]string }

func newMediaTypes(types map[string]string) (m mediaTypes) {
	if len(types) == 0 {
		return m
	}
	m = mediaTypes{byExtension: map[string]string{}, byName: map[string]string{}}
	for key, mediaType := range types {
		if name, isPath := strings.CutPrefix(key, "/"); isPath {
			m.byName[name] = mediaType
		} else {
			m.byExtension[strings.ToLower(key)] = mediaType
		}
	}
	return m
}

// of returns the Content-Type of a file.
func (m mediaTypes) of(name string) string {
	extension := strings.ToLower(path.Ext(name))
	return cmp.Or(m.byName[name], m.byExtension[extension], builtInTypes[extension], "application/octet-stream")
}

// isGzippedSVG reports whether a file is an image that browsers show only if the response names its encoding.
func isGzippedSVG(name, mediaType string) bool {
	return strings.HasPrefix(mediaType, "image/svg+xml") && strings.EqualFold(path.Ext(name), ".svgz")
}

// isCompressed reports whether a media type is compressed in itself, so that files have no precompressed copies.
func isCompressed(mediaType string) bool {
	switch mediaType {
	case "image/png", "image/jpeg", "image/gif", "image/webp", "image/avif",
		"font/woff", "font/woff2", "audio/mpeg", "application/zip", "application/gzip":
		return true
	}
	return strings.HasPrefix(mediaType, "video/")
}

// builtInTypes are the media types by extension. Package mime reads the machine's files, so nodes could disagree.
var builtInTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".htm":  "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".cjs":  "text/javascript; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
	".text": "text/plain; charset=utf-8",
	".log":  "text/plain; charset=utf-8",
	".asc":  "text/plain; charset=utf-8",
	".md":   "text/markdown; charset=utf-8",
	".csv":  "text/csv; charset=utf-8",
	".ics":  "text/calendar; charset=utf-8",
	".vcf":  "text/vcard; charset=utf-8",
	".vtt":  "text/vtt; charset=utf-8",
	".json": "application/json", ".map": "application/json",
	".jsonld":      "application/ld+json",
	".geojson":     "application/geo+json",
	".webmanifest": "application/manifest+json",
	".xml":         "application/xml", ".xsl": "application/xml", ".xsd": "application/xml",
	".xhtml": "application/xhtml+xml",
	".rss":   "application/rss+xml",
	".atom":  "application/atom+xml",
	".yaml":  "application/yaml", ".yml": "application/yaml",
	".wasm": "application/wasm",
	".pdf":  "application/pdf",
	".epub": "application/epub+zip",
	".zip":  "application/zip",
	".gz":   "application/gzip", ".tgz": "application/gzip",
	".zst":  "application/zstd",
	".tar":  "application/x-tar",
	".xz":   "application/x-xz",
	".bz2":  "application/x-bzip2",
	".7z":   "application/x-7z-compressed",
	".jar":  "application/java-archive",
	".apk":  "application/vnd.android.package-archive",
	".doc":  "application/msword",
	".xls":  "application/vnd.ms-excel",
	".docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	".pptx": "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	".m3u8": "application/vnd.apple.mpegurl",
	".mpd":  "application/dash+xml",
	".eot":  "application/vnd.ms-fontobject",
	".svg":  "image/svg+xml",
	".png":  "image/png",
	".apng": "image/apng",
	".jpg":  "image/jpeg", ".jpeg": "image/jpeg",
	".gif":  "image/gif",
	".webp": "image/webp",
	".avif": "image/avif",
	".jxl":  "image/jxl",
	".heic": "image/heic",
	".bmp":  "image/bmp",
	".tif":  "image/tiff", ".tiff": "image/tiff",
	".ico":   "image/x-icon",
	".woff":  "font/woff",
	".woff2": "font/woff2",
	".ttf":   "font/ttf",
	".otf":   "font/otf",
	".mp3":   "audio/mpeg",
	".m4a":   "audio/mp4",
	".aac":   "audio/aac",
	".ogg":   "audio/ogg", ".oga": "audio/ogg", ".opus": "audio/ogg",
	".flac": "audio/flac",
	".wav":  "audio/wav",
	".mp4":  "video/mp4", ".m4v": "video/mp4",
	".m4s":  "video/iso.segment",
	".webm": "video/webm",
	".ogv":  "video/ogg",
	".mov":  "video/quicktime",
	".mkv":  "video/x-matroska",
	".mpeg": "video/mpeg", ".mpg": "video/mpeg",
	".ts":    "video/mp2t",
	".gltf":  "model/gltf+json",
	".glb":   "model/gltf-binary",
	".svgz":  "image/svg+xml",
	".shtml": "text/html; charset=utf-8",
	".mml":   "text/mathml",
	".htc":   "text/x-component",
	".rtf":   "application/rtf",
	".ps":    "application/postscript", ".eps": "application/postscript", ".ai": "application/postscript",
	".ppt":  "application/vnd.ms-powerpoint",
	".odt":  "application/vnd.oasis.opendocument.text",
	".ods":  "application/vnd.oasis.opendocument.spreadsheet",
	".odp":  "application/vnd.oasis.opendocument.presentation",
	".odg":  "application/vnd.oasis.opendocument.graphics",
	".kml":  "application/vnd.google-earth.kml+xml",
	".kmz":  "application/vnd.google-earth.kmz",
	".gpx":  "application/gpx+xml",
	".xspf": "application/xspf+xml",
	".war":  "application/java-archive", ".ear": "application/java-archive",
	".jnlp": "application/x-java-jnlp-file",
	".rar":  "application/x-rar-compressed",
	".rpm":  "application/x-redhat-package-manager",
	".xpi":  "application/x-xpinstall",
	".swf":  "application/x-shockwave-flash",
	".der":  "application/x-x509-ca-cert", ".pem": "application/x-x509-ca-cert", ".crt": "application/x-x509-ca-cert",
	".mid": "audio/midi", ".midi": "audio/midi", ".kar": "audio/midi",
	".3gp": "video/3gpp", ".3gpp": "video/3gpp",
	".avi": "video/x-msvideo",
	".flv": "video/x-flv",
	".wmv": "video/x-ms-wmv",
	".asf": "video/x-ms-asf", ".asx": "video/x-ms-asf",
}
