// The icons of the navigation.
import { svg } from './dom.js';
import * as lucide from './third-party/lucide.js';

/** @type {Record<string, typeof lucide.Gauge>} By page. */
const icons = {
  overview: lucide.Gauge, flow: lucide.Workflow, topics: lucide.Logs, groups: lucide.Users, queues: lucide.Inbox,
  schemas: lucide.Braces, connectors: lucide.Plug, sql: lucide.SquareTerminal, mirrors: lucide.Copy,
  nodes: lucide.Server, services: lucide.Boxes, requests: lucide.ArrowLeftRight, profiles: lucide.Flame,
  balance: lucide.Scale, backups: lucide.DatabaseBackup, access: lucide.Shield, tenants: lucide.Building,
  jobs: lucide.ListChecks, activity: lucide.ScrollText, manual: lucide.BookOpen, more: lucide.Ellipsis,
};

/** @param {string} page */
export const icon = (page) => svg('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' },
  icons[page]?.map(([tag, attributes]) => svg(/** @type {keyof SVGElementTagNameMap} */ (tag), attributes)));
