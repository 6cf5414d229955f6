// The frame of the dashboard: header, problems and tabs.

import type { JSX } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { count, duration, millisOf, timeOf } from "../api/format.ts";
import { ClientsPage } from "./clients.tsx";
import { clock } from "./clock.ts";
import { hrefOf, useIsCluster, useLive, useRoute } from "./hooks.ts";
import { ExplainPage, InterestPage } from "./interest.tsx";
import { LeafsPage } from "./leafs.tsx";
import { LinksPage } from "./link-page.tsx";
import { MapPage } from "./map.tsx";
import { Name, StateIcon } from "./state.tsx";
import { Losses, Problems, Summary } from "./status.tsx";
import { SuperClusterPage } from "./super-cluster-page.tsx";
import { applyTheme, chosenTheme, THEMES } from "./theme.ts";
import { TimelinePage } from "./timeline.tsx";
import { TrafficPage } from "./traffic.tsx";

interface Tab {
  readonly id: string;
  readonly title: string;
  readonly page: (props: { path: readonly string[] }) => JSX.Element;
}

const TABS: readonly Tab[] = [
  { id: "map", title: "Map", page: MapPage },
  { id: "traffic", title: "Traffic", page: TrafficPage },
  { id: "links", title: "Links", page: LinksPage },
  { id: "timeline", title: "Timeline", page: TimelinePage },
  { id: "leafs", title: "Leaf nodes", page: LeafsPage },
  { id: "clients", title: "Clients", page: ClientsPage },
  { id: "interest", title: "Interest", page: InterestPage },
];

/** The tabs for a tunnel, which has no leaf nodes or clients, and stores no interest. */
const TUNNEL_TABS: readonly Tab[] = [
  { id: "super-cluster", title: "Overview", page: SuperClusterPage },
  { id: "traffic", title: "Traffic", page: TrafficPage },
  { id: "links", title: "This tunnel", page: LinksPage },
  { id: "timeline", title: "Timeline", page: TimelinePage },
  { id: "explain", title: "Explain", page: ExplainPage },
];

export function App(): JSX.Element {
  const [first, ...path] = useRoute();
  const { isTunnel } = useLive();
  const tabs = isTunnel ? TUNNEL_TABS : TABS;
  const tab = tabs.find(({ id }) => id === first) ?? tabs[0]!;
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById("content")?.focus()}>
        Skip to content
      </button>
      <Header />
      <Tabs tabs={tabs} shown={tab} />
      <main>
        <ErrorBanner />
        <div class="findings">
          <Problems />
          <Losses />
        </div>
        <div id="content" role="tabpanel" tabIndex={-1} aria-labelledby={`tab-${tab.id}`}>
          {tab.id !== "map" && <Scope />}
          <Content key={tab.id} tab={tab} path={path} />
        </div>
      </main>
      <footer>
        <a href="../">All endpoints</a>
        <span>Updated every {isTunnel ? "few" : "two"} seconds while this page is visible. Read-only.</span>
      </footer>
    </>
  );
}

function Scope(): JSX.Element | null {
  const { snapshot } = useLive();
  if (!useIsCluster()) return null;
  return (
    <p class="unknown quiet">
      This tab covers only this box, <Name text={snapshot!.varz.server_name} />.
    </p>
  );
}

/** If a page throws, this shows the error in its place, so that the tabs and the other pages still work. */
function Content({ tab: { page: Page }, path }: { tab: Tab; path: readonly string[] }): JSX.Element {
  const [error] = useErrorBoundary();
  if (error !== undefined) return <p class="trouble">This page cannot be shown: {String(error)}</p>;
  return <Page path={path} />;
}

function Header(): JSX.Element {
  const { snapshot } = useLive();
  const varz = snapshot?.varz;
  const region = varz?.gateway?.name ?? varz?.cluster?.name ?? "";
  const name = region || varz?.server_name;
  useEffect(() => {
    document.title = name === undefined ? "Isthmus" : `${name} · Isthmus`;
  }, [name]);
  return (
    <header>
      <div class="brand">
        <Logo />
        <h1>
          <span class="product">Isthmus</span>
          {name !== undefined && <Name text={name} of="region" />}
        </h1>
      </div>
      {varz !== undefined && (
        <p class="about">
          {varz.server_name !== name && <Name text={varz.server_name} />}
          <span>{varz.metadata?.product_version}</span>
          <span>up {duration(millisOf(varz.uptime))}</span>
          <span>CPU {Math.round(varz.cpu)} %</span>
          <span>{count(varz.mem)}B memory</span>
        </p>
      )}
      <Summary />
      <Controls />
    </header>
  );
}

function Logo(): JSX.Element {
  return (
    <svg class="logo" viewBox="0 0 32 32" aria-hidden="true">
      <path d="M0 0h12v11c0 3 1 5 4 5s4-2 4-5V0h12v32H20V21c0-3-1-5-4-5s-4 2-4 5v11H0z" />
    </svg>
  );
}

function Controls(): JSX.Element {
  const live = useLive();
  const [theme, setTheme] = useState(chosenTheme);
  const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length]!;
  const change = (): void => {
    setTheme(next);
    applyTheme(next);
  };
  return (
    <div class="controls">
      <button type="button" aria-pressed={live.isPaused} onClick={() => live.pause(!live.isPaused)}>
        {live.isPaused ? "Resume" : "Pause"}
      </button>
      <button type="button" onClick={change} aria-label={`Theme: ${theme}. Change to ${next}`}>
        <span aria-hidden="true">{theme === "auto" ? "◐" : theme === "light" ? "☀" : "☾"}</span> {theme}
      </button>
    </div>
  );
}

/** Arrow keys, Home and End select a tab and show it. */
function Tabs({ tabs, shown }: { tabs: readonly Tab[]; shown: Tab }): JSX.Element {
  const list = useRef<HTMLDivElement>(null);
  const move = (event: KeyboardEvent): void => {
    const at = tabs.indexOf(shown);
    const steps: Readonly<Record<string, number>> = {
      ArrowRight: at + 1,
      ArrowLeft: at - 1,
      Home: 0,
      End: tabs.length - 1,
    };
    const to = steps[event.key];
    if (to === undefined) return;
    event.preventDefault();
    const { id } = tabs[(to + tabs.length) % tabs.length]!;
    location.hash = hrefOf(id);
    list.current?.querySelector<HTMLElement>(`#tab-${id}`)?.focus();
  };
  return (
    <nav aria-label="Views">
      <div class="tabs" role="tablist" ref={list} onKeyDown={move}>
        {tabs.map(({ id, title }) => (
          <a
            key={id}
            id={`tab-${id}`}
            role="tab"
            href={hrefOf(id)}
            aria-selected={id === shown.id}
            aria-controls="content"
            tabIndex={id === shown.id ? 0 : -1}
          >
            {title}
          </a>
        ))}
      </div>
    </nav>
  );
}

function ErrorBanner(): JSX.Element {
  const { error, findings } = useLive();
  return (
    <div role="alert">
      {error !== "" && (
        <p class="trouble">
          <StateIcon state="down" />
          {findings === null ? "No data" : `The data is from ${clock(timeOf(findings.now), Date.now())}`}:{" "}
          {error}.
        </p>
      )}
    </div>
  );
}
