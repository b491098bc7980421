# `make verify-lint-rules` checks that each project rule reports exactly the expected findings in
# internal/tools/golangci-lint/rules/testdata. Add a fixture with every rule.
version: "2"

run:
  relative-path-mode: cfg
  modules-download-mode: readonly
  # These replace the tags in GOFLAGS. Without the Makefile's, the linter would compile gRPC and its importers again.
  build-tags: [e2e, integration, kustomize_disable_go_plugin_support, grpcnotrace]
  allow-serial-runners: true

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errname
    - errorlint
    - exhaustive
    - forbidigo
    - funlen
    - gocheckcompilerdirectives
    - gochecksumtype
    - gocritic
    - gocyclo
    - govet
    - importas
    - ineffassign
    - kubeapilinter
    - lll
    - makezero
    - misspell
    - modernize
    - nakedret
    - nilerr
    - nolintlint
    - predeclared
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign

  settings:
    # Import rules. The docs and each package's doc.go give the reasons. Entries are prefixes unless they end in "$". Only the nearest
    # entry in sort order is compared, so no entry may be a prefix of another in the same list.
    depguard:
      rules:
        everywhere:
          list-mode: lax
          files: ["$all"]
          deny:
            - {pkg: "github.com/pkg/errors", desc: "use the standard errors package and %w"}
            - {pkg: "github.com/stretchr/testify", desc: "use Gomega"}
            - {pkg: "github.com/golang/mock", desc: "test adapters against the simulated node, not against mocks"}
            - {pkg: "go.uber.org/mock", desc: "test adapters against the simulated node, not against mocks"}
            - {pkg: "golang.org/x/exp", desc: "use the standard library"}
            - {pkg: "io/ioutil", desc: "use io and os"}
            - {pkg: "math/rand$", desc: "use math/rand/v2 with a seed"}
            - {pkg: "sigs.k8s.io/cluster-api/api/core/v1beta1", desc: "Ichor speaks contract v1beta2 only"}

        test-stays-in-test:
          list-mode: lax
          files: ["!${base-path}/test/**", "!$test"]
          deny:
            - {pkg: "github.com/maesh-dev/ichor/test", desc: "shipped code does not depend on the test world"}

        api:
          list-mode: strict
          files: ["${base-path}/api/**"]
          allow:
            - $gostd
            - github.com/google/go-cmp
            - github.com/maesh-dev/ichor/api
            - github.com/onsi/gomega
            - k8s.io/api/
            - k8s.io/apimachinery
            - k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1
            - sigs.k8s.io/cluster-api/api
            - sigs.k8s.io/json
            - sigs.k8s.io/yaml
          deny:
            - {pkg: "k8s.io/apimachinery/pkg/util/wait", desc: "API packages hold types, not behaviour"}
            - {pkg: "net/http", desc: "API packages hold types, not behaviour"}

        # Pure packages use an allowlist, so that each new dependency is deliberate. Their tests are exempt.
        pure:
          list-mode: strict
          files: ["${base-path}/internal/core/**", "!$test"]
          allow:
            - $gostd
            - github.com/blang/semver/v4
            - github.com/evanphx/json-patch/v5
            - github.com/go-openapi/jsonpointer
            - github.com/google/cel-go
            - github.com/google/go-containerregistry/pkg/name
            - github.com/hashicorp/go-multierror
            - github.com/maesh-dev/ichor/api
            - github.com/maesh-dev/ichor/internal/core
            - github.com/pelletier/go-toml/v2
            - github.com/robfig/cron/v3
            - github.com/siderolabs/
            - go.yaml.in/yaml
            - golang.org/x/net/http/httpguts
            - k8s.io/api/
            - k8s.io/apimachinery
            - k8s.io/apiserver/pkg/apis
            - k8s.io/apiserver/pkg/authentication/cel
            - k8s.io/apiserver/pkg/authorization/cel
            - k8s.io/client-go/util/cert
            - k8s.io/component-base/config
            - k8s.io/component-helpers/scheduling
            - k8s.io/kube-proxy/config
            - k8s.io/kube-scheduler/config
            - k8s.io/kubelet/config
            - k8s.io/kubelet/pkg/apis
            - k8s.io/pod-security-admission/admission/api
            - k8s.io/utils/cpuset
            - k8s.io/utils/lru
            - k8s.io/utils/ptr
            - sigs.k8s.io/cluster-api/api
            - sigs.k8s.io/json
            - sigs.k8s.io/yaml
          deny:
            - {pkg: "context$", desc: "a pure package waits for nothing"}
            - {pkg: "github.com/siderolabs/talos/pkg/machinery/api", desc: "only internal/adapter/talos speaks to a node"}
            - {pkg: "github.com/siderolabs/talos/pkg/machinery/client$", desc: "only internal/adapter/talos speaks to a node"}
            - {pkg: "github.com/siderolabs/talos/pkg/machinery/resources", desc: "only internal/adapter/talos reads a node's state"}
            - {pkg: "k8s.io/apimachinery/pkg/util/wait", desc: "a pure package waits for nothing"}
            - {pkg: "log$", desc: "a pure package returns what it has to say"}
            - {pkg: "log/slog", desc: "a pure package returns what it has to say"}
            - {pkg: "math/rand/v2$", desc: "randomness is an input of a pure package"}
            - {pkg: "net/http", desc: "a pure package does no input or output"}
            - {pkg: "os$", desc: "a pure package does no input or output"}
            - {pkg: "os/exec", desc: "a pure package does no input or output"}
            - {pkg: "os/signal", desc: "a pure package does no input or output"}
            - {pkg: "path/filepath", desc: "a pure package does no input or output"}
            - {pkg: "testing$", desc: "for tests only"}

        # Package secrets names crypto/rand as the source to inject, and writes talosconfigs.
        pure-except-secrets:
          list-mode: lax
          files: ["${base-path}/internal/core/**", "!${base-path}/internal/core/secrets/**", "!$test"]
          deny:
            - {pkg: "crypto/rand$", desc: "randomness is an input of a pure package"}
            - {pkg: "github.com/siderolabs/talos/pkg/machinery/client/", desc: "only internal/adapter/talos speaks to a node"}

        pure-without-machinery:
          list-mode: lax
          files:
            - "${base-path}/internal/core/**"
            - "!${base-path}/internal/core/configchange/**"
            - "!${base-path}/internal/core/convert/**"
            - "!${base-path}/internal/core/defects/**"
            - "!${base-path}/internal/core/expression/**"
            - "!${base-path}/internal/core/machineconfig/**"
            - "!${base-path}/internal/core/secrets/**"
            - "!${base-path}/internal/core/storage/**"
            - "!${base-path}/internal/core/version/**"
            - "!$test"
          deny:
            - {pkg: "github.com/siderolabs/talos", desc: "only the packages that work on machine configs use Talos' types"}

        adapters:
          list-mode: lax
          files: ["${base-path}/internal/adapter/**", "!$test"]
          deny:
            - {pkg: "github.com/maesh-dev/ichor/internal/controller", desc: "imports run one way"}

        below-entry-points:
          list-mode: lax
          files: ["${base-path}/internal/adapter/**", "${base-path}/internal/controller/**"]
          deny:
            - {pkg: "github.com/maesh-dev/ichor/bootstrap", desc: "an adapter does not know its callers"}
            - {pkg: "github.com/maesh-dev/ichor/cmd", desc: "an adapter does not know its callers"}
            - {pkg: "github.com/maesh-dev/ichor/controlplane", desc: "an adapter does not know its callers"}
            - {pkg: "github.com/maesh-dev/ichor/infrastructure", desc: "an adapter does not know its callers"}
            - {pkg: "github.com/maesh-dev/ichor/internal/cli", desc: "an adapter does not know its callers"}
            - {pkg: "github.com/maesh-dev/ichor/internal/codegen", desc: "the generator runs at build time"}

        bootstrap:
          list-mode: lax
          files: ["${base-path}/bootstrap/**"]
          deny:
            - {pkg: "github.com/maesh-dev/ichor/cmd", desc: "imports run one way"}
            - {pkg: "github.com/maesh-dev/ichor/controlplane", desc: "the providers never import each other"}
            - {pkg: "github.com/maesh-dev/ichor/infrastructure", desc: "the providers never import each other"}
            - {pkg: "github.com/maesh-dev/ichor/internal/codegen", desc: "the generator runs at build time"}

        controlplane:
          list-mode: lax
          files: ["${base-path}/controlplane/**"]
          deny:
            - {pkg: "github.com/maesh-dev/ichor/bootstrap", desc: "the providers never import each other"}
            - {pkg: "github.com/maesh-dev/ichor/infrastructure", desc: "the providers never import each other"}
            - {pkg: "github.com/maesh-dev/ichor/cmd", desc: "imports run one way"}
            - {pkg: "github.com/maesh-dev/ichor/internal/codegen", desc: "the generator runs at build time"}

        infrastructure:
          list-mode: lax
          files: ["${base-path}/infrastructure/**"]
          deny:
            - {pkg: "github.com/maesh-dev/ichor/bootstrap", desc: "the providers never import each other"}
            - {pkg: "github.com/maesh-dev/ichor/cmd", desc: "imports run one way"}
            - {pkg: "github.com/maesh-dev/ichor/controlplane", desc: "the providers never import each other"}

        # The parts of node operations form one reconciler.
        reconcilers:
          list-mode: lax
          files: ["${base-path}/*/reconcilers/**", "!$test"]
          allow:
            - github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/
          deny:
            - {pkg: "github.com/maesh-dev/ichor/bootstrap/reconcilers", desc: "no reconciler imports another"}
            - {pkg: "github.com/maesh-dev/ichor/controlplane/reconcilers", desc: "no reconciler imports another"}
            - {pkg: "github.com/maesh-dev/ichor/infrastructure/reconcilers", desc: "no reconciler imports another"}

        # The generator must run even if its output does not compile.
        codegen:
          list-mode: lax
          files: ["${base-path}/internal/codegen/**", "!$test"]
          allow:
            - github.com/maesh-dev/ichor/internal/codegen
          deny:
            - {pkg: "github.com/maesh-dev/ichor", desc: "the generator imports none of the packages it generates for"}

    # Rules whose message starts with "pure:" apply only to pure packages (see exclusions).
    forbidigo:
      analyze-types: true
      exclude-godoc-examples: false
      forbid:
        - pattern: ^time\.Sleep$
          msg: return RequeueAfter in a reconciler; wait with a bound on a condition in a test
        - pattern: ^(reconcile\.Result\.)?Requeue$
          pkg: ^sigs\.k8s\.io/controller-runtime/pkg/reconcile$
          msg: return an error or RequeueAfter
        - pattern: ^fmt\.Print(f|ln)?$
          msg: write to the stream that was handed in
        - pattern: ^print(ln)?$
          pkg: ^$
          msg: write to the stream that was handed in
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: "pure: time is an input"
        - pattern: ^net\.(Dial|Listen|Lookup|Resolve|Interface)
          pkg: ^net$
          msg: "pure: no input or output"
        - pattern: ^metav1\.Now$|^v1\.Now$
          pkg: ^k8s\.io/apimachinery/pkg/apis/meta/v1$
          msg: "pure: time is an input"
        - pattern: ^(rand|uuid)\.
          pkg: ^(k8s\.io/apimachinery/pkg/util/(rand|uuid)|github\.com/google/uuid)$
          msg: "pure: randomness is an input"

    exhaustive:
      check: [switch]
      default-signifies-exhaustive: true
      # Reflection code lists only the kinds that it handles.
      ignore-types: [^reflect\.Kind$]

    gochecksumtype:
      # A default clause would hide newly added variants.
      default-signifies-exhaustive: false

    # Each copy of a large struct grows the stack of every concurrent reconcile, and with it the manager's peak memory.
    gocritic:
      disable-all: true
      enabled-checks: [hugeParam]
      settings:
        hugeParam: {sizeThreshold: 4096}

    funlen:
      lines: 70
      statements: -1
      ignore-comments: true

    # Only for comments (see exclusions). Wrap them at 120 columns.
    lll:
      line-length: 130

    gocyclo:
      min-complexity: 16

    govet:
      enable:
        - nilness
        - reflectvaluecompare
        - unusedwrite

    importas:
      no-unaliased: true
      alias:
        - {pkg: "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1", alias: bootstrapv1}
        - {pkg: "github.com/maesh-dev/ichor/api/controlplane/v1alpha1", alias: controlplanev1}
        - {pkg: "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1", alias: infrastructurev1}
        - {pkg: "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1", alias: machineconfigv1alpha1}
        - {pkg: "k8s.io/api/apps/v1", alias: appsv1}
        - {pkg: "k8s.io/api/core/v1", alias: corev1}
        - {pkg: "k8s.io/api/policy/v1", alias: policyv1}
        - {pkg: "k8s.io/api/rbac/v1", alias: rbacv1}
        - {pkg: "k8s.io/api/storage/v1", alias: storagev1}
        - {pkg: "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1", alias: apiextensionsv1}
        - {pkg: "k8s.io/apimachinery/pkg/api/errors", alias: apierrors}
        - {pkg: "k8s.io/apimachinery/pkg/apis/meta/v1", alias: metav1}
        - {pkg: "k8s.io/apimachinery/pkg/util/errors", alias: kerrors}
        - {pkg: "k8s.io/client-go/kubernetes/scheme", alias: clientgoscheme}
        - {pkg: "sigs.k8s.io/cluster-api/api/bootstrap/kubeadm/v1beta2", alias: kubeadmbootstrapv1}
        - {pkg: "sigs.k8s.io/cluster-api/api/core/v1beta2", alias: clusterv1}
        - {pkg: "sigs.k8s.io/controller-runtime", alias: ctrl}

    nolintlint:
      require-explanation: true
      require-specific: true

    revive:
      # The default rules, plus a few others.
      enable-default-rules: true
      rules:
        - {name: bare-return}
        - {name: dot-imports, arguments: [{allowed-packages: [github.com/onsi/ginkgo/v2, github.com/onsi/gomega]}]}
        - {name: early-return, arguments: [preserve-scope]}
        - {name: import-shadowing, disabled: true}
        - {name: redundant-import-alias}
        - {name: unnecessary-stmt}
        - {name: useless-break}
        - name: var-naming
          arguments:
            - []
            - []
            - - skip-initialism-name-checks: false
                skip-package-name-collision-with-go-std: true
                extra-bad-package-names: [common, helpers, manager, pkg]

    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1016", "-ST1020", "-ST1021", "-ST1022", "-QF1008", "-QF1011"]
      dot-import-whitelist: [github.com/onsi/ginkgo/v2, github.com/onsi/gomega]

    custom:
      kubeapilinter:
        type: module
        description: conventions of Kubernetes APIs
        settings:
          linters:
            disable: ["*"]
            enable:
              - arrayofstruct
              - commentstart
              - conditions
              - defaultorrequired
              - duplicatemarkers
              - forbiddenmarkers
              - integers
              - jsontags
              - maxlength
              - nobools
              - nodurations
              - nofloats
              - nomaps
              - nonullable
              - nophase
              - noreferences
              - notimestamp
              - optionalfields
              - optionalorrequired
              - preferredmarkers
              - requiredfields
              - ssatags
              - statusoptional
              - statussubresource
              - uniquemarkers
          lintersConfig:
            conditions:
              isFirstField: Warn
              usePatchStrategy: Forbid
              useProtobuf: Forbid
            forbiddenmarkers:
              markers:
                # The topology controller compares dry runs, so a default in a template triggers a rollout.
                - identifier: default
                - identifier: kubebuilder:default
            optionalfields:
              pointers: {preference: WhenRequired, policy: SuggestFix}
              omitempty: {policy: SuggestFix}
            optionalorrequired:
              preferredOptionalMarker: optional
              preferredRequiredMarker: required
            preferredmarkers:
              markers:
                - preferredIdentifier: optional
                  equivalentIdentifiers: [{identifier: "kubebuilder:validation:Optional"}]
                - preferredIdentifier: required
                  equivalentIdentifiers: [{identifier: "kubebuilder:validation:Required"}]

  exclusions:
    # Only files that follow Go's convention count as generated.
    generated: strict
    warn-unused: false
    paths:
      - (^|/)testdata/
    rules:
      # Hand-written kinds only: api/machineconfig mirrors Talos' documents and follows their style.
      - path-except: ^api/(bootstrap|controlplane|infrastructure)/
        linters: [kubeapilinter]
      # Booleans defined by Talos or by the Cluster API contract.
      - path: ^api/bootstrap/
        linters: [kubeapilinter]
        text: "^nobools: field (InstallSpec.Wipe|Registry.SkipFallback|RegistryEndpoint.OverridePath|RegistryTLS.InsecureSkipVerify|TalosConfigInitializationStatus.DataSecretCreated) "
      - path: ^api/controlplane/
        linters: [kubeapilinter]
        text: "^nobools: field (TalosControlPlaneInitializationStatus.ControlPlaneInitialized|NodeOperationsSpec.(AllowDowntime|PruneManifests)) "
      # Cluster API's contract defines the boolean. A host has a life cycle, which its phase names.
      - path: ^api/infrastructure/
        linters: [kubeapilinter]
        text: "^(nobools: field TalosHost(Cluster|Machine)InitializationStatus.Provisioned|nophase: .* field TalosHostStatus.Phase)"
      # External types: omitzero omits empty values, which either mean unset or are rejected by the type's markers.
      - path: ^api/controlplane/
        linters: [kubeapilinter]
        text: "^(optional|required)fields: field (RolloutSpec.After|ShutdownSpec.(Time|Deadline)|LastRemediationStatus.Time|PlanStatus.Since|EtcdSnapshotStatus.LastSuccessTime|NodeOperationsStatus.WatchedUntil|StageStatus.Until|Run.(HealthySince|Ended)|TalosNodeStatus.Since|NodeOperation.(StartTime|Deadline)|HistoryEntry.(Start|End)Time|\\w+.TalosConfigSpec|\\w+.InfrastructureRef) has a valid zero value"
      # No user writes the summary of the plan, which has the fields of the plan command's output.
      - path: ^api/controlplane/
        linters: [kubeapilinter]
        text: "^(nobools: field NodeOperationsStatus.TakingBack|arrayofstruct: NodeOperationsStatus.Hops) "
      # An empty spec or metadata means unset, and omitzero omits it. The linter cannot see the markers on Cluster API's ObjectMeta.
      - path: ^api/(bootstrap|controlplane|infrastructure)/
        linters: [kubeapilinter]
        text: "^(optional|required)fields: field \\w+\\.(ObjectMeta|Spec) has a valid zero value"
      - path: _test\.go$
        linters: [kubeapilinter, funlen, gocritic, gocyclo, unparam]
      - path-except: ^internal/core/
        linters: [forbidigo]
        text: "pure:"
      # Code, markers and indented examples may be longer than comments.
      - linters: [lll]
        source: '^\s*([^/\s]|//(\t|\w| \+))'
      # Comments on grouped constants and getters need not start with the name.
      - linters: [revive]
        text: "comment on exported .* should be of the form"
      - path: _test\.go$
        linters: [revive]
        text: "^unused-parameter:"
      # Data tables have no length limit.
      - path: ^internal/codegen/tables/
        linters: [funlen]
      # Talos is gradually deprecating its legacy document, which older config contracts still use.
      - path: ^internal/(cli/generate/sidero|codegen|core/(machineconfig|storage|version))/
        linters: [staticcheck]
        text: "^SA1019: .*machinery/config/types/v1alpha1"
      # The simulator also serves the deprecated APIs of older Talos versions.
      - path: ^test/sim/talossim/
        linters: [staticcheck]
        text: "^SA1019: .*machinery/(api/machine|client|config/types/v1alpha1)"
      - path: _test\.go$
        linters: [forbidigo]
        text: "pure:"
      # Test environment binaries write to a terminal or a hash.
      - path: ^test/
        linters: [errcheck]
        text: "fmt.Fprint"

formatters:
  enable:
    - gci
    - gofumpt
  settings:
    gci:
      sections: [standard, default, "prefix(github.com/maesh-dev/ichor)"]
      custom-order: true
    gofumpt:
      module-path: github.com/maesh-dev/ichor
  exclusions:
    generated: strict
    paths:
      - (^|/)testdata/

issues:
  # Report every linter's findings for a line.
  uniq-by-line: false
  max-issues-per-linter: 0
  max-same-issues: 0
