// The embedded report data. The modules in qoslint/reports/html document the fields.

type Resource = "cpu" | "memory";
type ResourceList = "requests" | "limits";

interface Block extends Record<ResourceList, Record<string, string>> {
  name: string;
  type: "container" | "init" | "sidecar" | "pod";
  sources: Record<string, string>;
  leastRequest?: string | null;
}

interface Pod {
  containers: Block[];
  podLevel: Block | null;
  overhead: Record<string, string>;
  priority: number;
  priorityClass: string;
  static: boolean;
}

interface Eviction {
  group: "exposed" | "withinRequest" | "neverEvicted";
  request: number;
  limit: number | null;
  peak: number | null;
  fillsNode: boolean;
  isJob: boolean;
  concerns: string[];
}

interface Admission {
  scope: number;
  policies: string[];
  hasPriorityField: boolean;
  hasUnknownContainers: boolean;
}

interface Scope {
  priorityClasses: [name: string, value: number][];
  defaults: Record<ResourceList, Record<string, string>>;
  constraints: string[];
}

interface Workload {
  cluster: string;
  namespace: string;
  kind: string;
  name: string;
  isListed: boolean;
  isContext: boolean;
  isCopy: boolean;
  source: string;
  status: string;
  reason: string;
  priority: number | null;
  pod: Pod | null;
  admission: Admission | null;
  oversize: string;
  eviction: Eviction | null;
  usage: Record<string, Record<Resource, string | null> & { oomKilled: boolean }>;
}

interface Threshold {
  capacity: number;
  podsOnly: boolean;
  level: number;
  minReclaim: number;
}

interface Member {
  workload: number;
  replica: number;
  replicas: number;
  isSelected: boolean;
  isStatic: boolean;
  isJob: boolean;
  isStateful: boolean;
  requests: Record<string, number>;
  measured: {
    total: number;
    containers: number[];
    overhead: number;
    weights: number[] | null;
  } | null;
}

interface NodeProfile {
  name: string;
  cluster: string;
  option: string | null;
  isGeneric: boolean;
  isOnlyNode: boolean;
  isObserved: boolean;
  minor: number;
  podLevelResources: boolean;
  memory: number;
  capacity: number;
  maxUsage: number;
  allocatable: Record<string, number>;
  maxAllocatable: Record<string, number>;
  daemons: number;
  minPlausibleRequest: number;
  unrequestedUsage: number;
  thresholds: Threshold[];
  members: Member[];
  stopped: number[];
  assumptions: string[];
}

interface Budget {
  cluster: string;
  title: string;
  profiles: string[];
  problems: string[];
  keys: {
    key: string;
    needed: string;
    recorded: string | null;
    total: string;
    limit: string;
    left: string;
    fullness: number;
    isExceeded: boolean;
  }[];
  notes: string[];
}

interface Finding {
  rule: string;
  severity: string;
  message: string;
  clusters: string[];
  help: string;
  location: string;
  excerpt: string;
}

interface Arguments {
  paths: string[];
  projectPaths: string[] | null;
  options: string[];
  usage: string[];
  nodes: string[];
  nodeFiles: [name: string, file: string][];
  omitted: string[];
  permissions: string[];
  hasSnapshot: boolean;
}

interface ReportData {
  title: string;
  arguments: Arguments;
  clusters: string[];
  clusterLabels: Record<string, string>;
  namedClusters: string[];
  workloads: Workload[];
  scopes: Scope[];
  nodes: NodeProfile[];
  room: Budget[];
  findings: Finding[];
  unchecked: string[];
  assumptions: string[];
}

// What the page computes from that data. Memory is in bytes.

interface RunningContainer {
  name: string;
  score: number;
  limit: number;
  usage: number;
  /** What it would use without a limit. */
  demand: number;
}

interface RunningPod extends Member {
  key: string;
  name: string;
  pod: Pod;
  isEdited: boolean;
  usage: number;
  containers: RunningContainer[];
  /** Whether only the size of the node bounds its usage in the worst case. */
  fillsNode: boolean;
}
