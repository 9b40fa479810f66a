/**
 * The command that reproduces the editor's class, scores and rank, or the reasons why none does.
 *
 * A command edits one workload and has no sliders. Other changes often leave the rank as it is, so
 * the page ranks the pods again as the command would, and shows the command if the ranks agree.
 */

import { html } from "lit-html";
import { findPaths, renderCommand } from "qoslint/command";
import { getScope } from "qoslint/edits";
import { findExcesses, rankPods, runPod } from "qoslint/scenario";
import { data } from "qoslint/state";
import { formatBytes, joinWithAnd, renderProse } from "qoslint/widgets";

/** @import { Edit } from "qoslint/edits" */
/** @import { Scenario } from "qoslint/scenario" */

/** More pods than any node runs, which keeps a mistyped number of replicas from freezing the page. */
const MAX_PODS = 10_000;

/**
 * @param {Scenario} scenario
 * @param {Edit} edit
 */
export function renderWhatIf(scenario, edit) {
  const { node, isWorstCase, current } = scenario;
  const workload = data.workloads[current.workload];
  const obstacles = [...new Set(edit.obstacles), ...listInputObstacles(scenario)];
  if (!obstacles.length) obstacles.push(...listRankObstacles(scenario, edit.pod));
  if (obstacles.length) {
    return html`<p class="notice" id="no-command">
      <b>No command reproduces this.</b> ${renderProse(obstacles.join(" "))}
    </p>`;
  }
  const options = ["--node", new Map(data.arguments.nodeFiles).get(node.name) ?? `${node.option}`];
  // With --usage, the scenario `peak` would keep measured pods at their measurement.
  if (!isWorstCase) options.push(...data.arguments.usage, "--scenario", "usage");
  for (const assignment of new Set(edit.assignments)) options.push("--what-if", assignment);
  const constraints = edit.assignments.length ? getScope(workload).constraints : [];
  const caveat = html`<p class="notice" id="unchecked-edit">
    The page does not check your edit against ${joinWithAnd(constraints)}. The command does, so it
    can find that the pod is rejected.
  </p>`;
  return html`<p class="muted">
      For this class, these scores and this rank, run this where the report was written:
    </p>
    ${renderCommand(workload, options)}${constraints.length ? caveat : ""}`;
}

/**
 * Yield the reasons why a command cannot read the same pods and usage.
 * @param {Scenario} scenario
 */
function* listInputObstacles({ node, isWorstCase, current }) {
  if (!findPaths(data.workloads[current.workload])) {
    yield "This workload is outside the paths that the report checks.";
  }
  if (node.option === null) {
    yield "With `--node`, this node would get the stats summary of another one.";
  }
  if (node.stopped.includes(current.workload)) {
    yield "A command would rank the pod of this workload that is not running.";
  }
  const hasSnapshotUsage = data.arguments.hasSnapshot && node.members.some((pod) => pod.measured);
  if (isWorstCase && (node.isObserved || hasSnapshotUsage)) {
    yield "A command would rank these pods at their measured usage. Turn off Worst case.";
  }
}

/**
 * Yield the reasons why the command would give the current pod another rank.
 * @param {Scenario} scenario
 * @param {Pod} edited
 */
function* listRankObstacles({ node, isWorstCase, members, ranking, current }, edited) {
  const pods = node.members.map((member) => {
    const original = /** @type {Pod} */ (data.workloads[member.workload].pod);
    return runPod(
      member,
      member.workload === current.workload ? edited : original,
      node,
      isWorstCase,
    );
  });
  const [shown, expected] = [ranking, rankPods(pods, node, node.daemons)].map(
    (rows) => new Map(rows.map(({ key, rank }) => [key, rank])),
  );
  if (shown.has(current.key) && changesReplicas(pods, node)) {
    yield "This edit changes whether all replicas fit, so a command would rank other pods.";
  }
  if (shown.get(current.key) === expected.get(current.key) && shown.size === expected.size) return;

  // The cause is the pod itself, or one that is on its other side in the command's order.
  /** @type {(ranks: Map<string, number>, key: string) => number} */
  const getSide = (ranks, key) =>
    Math.sign(Number(ranks.get(key)) - Number(ranks.get(current.key)));
  /** @param {RunningPod} pod */
  const isSuspect = ({ key }) =>
    key === current.key || getSide(shown, key) !== getSide(expected, key);
  const other = members
    .filter(isSuspect)
    .find((pod) => pod.isEdited && pod.workload !== current.workload);
  const differing = pods.filter((pod, i) => isSuspect(pod) && pod.usage !== members[i].usage);
  const example = differing.find(({ key }) => key === current.key) ?? differing[0];
  if (other) {
    yield `A command edits only one workload, so it would ignore your edit of ${other.name}.`;
  } else if (example) {
    yield `A command would give another rank, because it assumes that ${example.name} uses ${formatBytes(example.usage)}.`;
  } else {
    yield "A command would give another rank, because it assumes other usage for the containers or the daemons.";
  }
}

/**
 * On the only node, a command ranks all replicas if they fit, and otherwise one of each workload.
 * @param {RunningPod[]} pods
 * @param {NodeProfile} node
 */
function changesReplicas(pods, node) {
  if (!node.isOnlyNode || pods.every(({ replicas }) => replicas === 1)) return false;
  /** @param {Member[]} members */
  const canFit = (members) => {
    const firsts = members.filter(({ replica }) => replica === 1);
    const all = firsts.flatMap((member) => Array(Math.min(member.replicas, MAX_PODS)).fill(member));
    return !findExcesses(all, node.allocatable).length;
  };
  return canFit(pods) !== canFit(node.members);
}
