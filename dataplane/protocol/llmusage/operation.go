package llmusage

import (
	"regexp"
	"strings"
)

// Operation is what a POST request does, according to its path.
type Operation uint8

// The kinds of operations.
const (
	Paid         Operation = iota // any operation that is not listed
	Completion                    // a paid operation whose stream reports its usage only with stream_options.include_usage
	Free                          // runs no model, or is free of charge
	Update                        // changes or cancels an earlier call, and repeats the usage of that call
	Conversation                  // only stores data at OpenAI, but runs a model at Mistral, so the body decides
	Embedding                     // a paid operation without output
)

// The patterns match the end of a path, because providers and proxies put different prefixes before it.
var (
	freePath = regexp.MustCompile(pathEnding(
		// Counting tokens and rendering prompts.
		`count_tokens`, `input_tokens`, `[^/]+:(countTokens|computeTokens)`,
		`tokenize`, `detokenize`, `apply-template`, `completions/render`,
		// Storing files and conversations. Their tokens are reported by the calls that use them.
		`files(:register)?`, `uploads(/upload_[\w-]+/(parts|complete))?`,
		`vector_stores(/vs_[\w-]+(/file_batches|/search|/files/[\w-]+)?)?`,
		`conversations/conv_[\w-]+/items`, `assistants(/asst_[\w-]+)?`,
		`threads(/thread_[\w-]+(/messages(/msg_[\w-]+)?)?)?`,
		`containers`, `skills(/skill_[\w-]+(/versions)?)?`, `fileSearchStores`,
		`moderations`,
		// Managing vLLM, llama.cpp and Ollama.
		`ping`, `(un)?load_lora_adapter`, `lora-adapters`, `props`, `slots/\d+`, `models/(un)?load`,
		`api/(show|pull|push|create|copy|blobs/[^/]+)`,
	))
	updatePath = regexp.MustCompile(pathEnding(
		`cancel`, `[^/]+:cancel`, `chat/completions/chatcmpl-[\w-]+`, `runs/run_[\w-]+`, `agents/sessions/[\w-]+`,
	))
	embeddingPath    = regexp.MustCompile(pathEnding(`embed(dings?)?`, `[^/]+:(embedContent|batchEmbedContents)`))
	conversationPath = regexp.MustCompile(pathEnding(`conversations(/conv_[\w-]+)?`))

	// modelInPath has the name of a model in one of its groups. It ignores the case, as some servers do.
	modelInPath = regexp.MustCompile(`(?i)` + strings.Join([]string{
		// Gemini, also with a tuned model or an endpoint of Vertex AI.
		`/models/([^/]+):\w+/?$`, `/([^/]+):\w*generateContent/?$`,
		// Azure.
		`/deployments/([^/]+)/`,
		// Bedrock, only with its operations, because /model is also a likely prefix of a route.
		`/model/(.+?)/(?:invoke|converse|count-tokens)`,
		// Docker Model Runner, whose engines are not models.
		`/engines/(?:[^/]+/)?v1/`,
		// LiteLLM, whose names can have slashes.
		`/engines/([^/]+(?:/[^/]+){0,7}?)/(?:chat/completions|completions|embeddings)/?$`,
	}, "|"))
)

// DependsOnBody reports whether the operation is free only if its request has no work for a model.
func (o Operation) DependsOnBody() bool { return o == Update || o == Conversation }

func pathEnding(endings ...string) string {
	return `/(` + strings.Join(endings, "|") + `)/?$`
}

// OperationAt returns the operation of a POST request to a path.
func OperationAt(path string) Operation {
	switch {
	case strings.HasSuffix(strings.ToLower(strings.TrimRight(path, "/")), "/completions"): // some servers ignore the case
		return Completion
	case freePath.MatchString(path):
		return Free
	case updatePath.MatchString(path):
		return Update
	case conversationPath.MatchString(path):
		return Conversation
	case embeddingPath.MatchString(path):
		return Embedding
	}
	return Paid
}
