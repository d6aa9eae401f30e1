import { render } from "solid-js/web";
import { language } from "./text";
import { App } from "./view/app";
import "./style/base.css";
import "./style/page.css";
import "./style/overview.css";
import "./style/panel.css";
import "./style/ring.css";
import "./style/scope.css";
import "./style/forecast.css";

document.documentElement.lang = language;
render(() => <App />, document.getElementById("app")!);
